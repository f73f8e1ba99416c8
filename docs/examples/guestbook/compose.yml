# An ordinary stack, which knows nothing of Faultline.
services:
  app:
    build: .
    init: true
    restart: on-failure
    environment:
      PGHOST: db
      PGUSER: postgres
      PGPASSWORD: open-sesame
      TRANSACTION: ${TRANSACTION:-on}
    ports: ["127.0.0.1:${PORT:-8080}:8080"]
    depends_on:
      db: { condition: service_healthy }
  db:
    image: postgres:18
    restart: unless-stopped
    command: postgres -c fsync=${FSYNC:-on}
    environment: { POSTGRES_PASSWORD: open-sesame }
    volumes:
      - data:/var/lib/postgresql
      - ./schema.sql:/docker-entrypoint-initdb.d/schema.sql:ro
    healthcheck: { test: pg_isready -h db, interval: 1s, retries: 60 }
volumes:
  data:
