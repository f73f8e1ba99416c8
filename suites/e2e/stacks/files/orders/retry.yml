services:
  gateway: &app
    image: node:24-slim
    command: [node, /app.mjs, gateway]
    volumes: [./app.mjs:/app.mjs:ro]
    env_file: app.env
  orders:
    <<: *app
    command: [node, /app.mjs, orders]
