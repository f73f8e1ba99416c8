services:
  front:
    image: node:24-slim
    command: [node, /front.mjs]
    restart: always
    volumes: [./front.mjs:/front.mjs:ro, /keys]
    expose: ["8080"]
    depends_on: [store]
  store:
    image: node:24-slim
    command: [node, --no-warnings, /store.mjs]
    restart: always
    environment: { FIRST_BOOT_SECONDS: 15, SYNCHRONOUS: FULL }
    volumes: [./store.mjs:/store.mjs:ro, data:/data]
    expose: ["9090"]
volumes:
  data:
