services:
  app:
    image: node:24-slim
    command: [node, /notes.mjs]
    volumes: [./notes.mjs:/notes.mjs:ro]
    environment: { BUG: none }
    depends_on: { store: { condition: service_healthy } }
    restart: always
  store:
    image: node:24-slim
    command: [node, /notes.mjs]
    volumes: [./notes.mjs:/notes.mjs:ro, data:/data]
    environment: { BUG: none, ROLE: store }
    healthcheck:
      test: [CMD, node, -e, "require('net').connect(8080).end()"]
      interval: 1s
      retries: 60
    restart: always
volumes: { data: {} }
