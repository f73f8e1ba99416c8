# A shop that loses the orders it takes while its database is away. shop.mjs marks the bug.
services:
  shop:
    image: node:24-slim
    command: [node, /shop.mjs]
    volumes: [./shop.mjs:/shop.mjs:ro]
    expose: [8080]
    depends_on: [db]
  db:
    image: redis:7.2-alpine
    command: [redis-server, --appendonly, "yes", --appendfsync, always, --protected-mode, "no"]
