services:
  notes:
    image: node:24-slim
    command: [node, --no-warnings, /server.mjs]
    restart: always
    expose: ["8080"]
    environment: { DATABASE: /data/notes.db }
    volumes: [./server.mjs:/server.mjs:ro, ./data:/data]
  front:
    image: node:24-slim
    command: [node, /front.mjs]
    restart: always
    expose: ["8080"]
    volumes: [./front.mjs:/front.mjs:ro]
    depends_on: [notes]
