# An ordinary stack, which knows nothing of Faultline: docs/guides/local-cluster.md protects its `db`.
services:
  app:
    image: postgres:18
    entrypoint: [sh, /app.sh]
    init: true
    restart: on-failure
    environment: { PGHOST: db, PGUSER: postgres, PGPASSWORD: open-sesame }
    volumes: [./app.sh:/app.sh:ro]
    depends_on:
      db: { condition: service_healthy }
  db:
    image: postgres:18
    command: postgres -c fsync=${FSYNC:-on}
    environment: { POSTGRES_PASSWORD: open-sesame }
    volumes:
      - data:/var/lib/postgresql
      - ./schema.sql:/docker-entrypoint-initdb.d/schema.sql:ro
    healthcheck: { test: pg_isready -h db, interval: 1s, retries: 60 }
volumes:
  data:
