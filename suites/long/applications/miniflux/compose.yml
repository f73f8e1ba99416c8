services:
  miniflux:
    image: faultline-applications/miniflux
    restart: unless-stopped
    ports: ["8080:8080"]
    environment:
      DATABASE_URL: postgres://miniflux:feed-reader@db/miniflux?sslmode=disable
      RUN_MIGRATIONS: "1"
      CREATE_ADMIN: "1"
      ADMIN_USERNAME: reader
      ADMIN_PASSWORD: morning-news
    depends_on:
      db: { condition: service_healthy }
  db:
    image: faultline-applications/postgres
    restart: unless-stopped
    environment:
      POSTGRES_USER: miniflux
      POSTGRES_PASSWORD: feed-reader
    volumes: ["db:/var/lib/postgresql/data"]
    healthcheck:
      test: [CMD, pg_isready, --host, 127.0.0.1, --username, miniflux]
      interval: 1s
      retries: 60
volumes:
  db:
