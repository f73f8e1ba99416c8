services:
  api: &app
    image: node:24-slim
    command: [node, /app.mjs, api]
    volumes: [./app.mjs:/app.mjs:ro]
    env_file: app.env
    depends_on: [db]
  worker:
    <<: *app
    command: [node, /app.mjs, worker]
  db:
    image: redis:7.2-alpine
    command: [redis-server, --protected-mode, "no"]
