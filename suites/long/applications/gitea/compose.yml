services:
  gitea:
    image: faultline-applications/gitea
    restart: unless-stopped
    ports: ["3000:3000"]
    volumes: ["gitea:/data"]
    depends_on:
      install: { condition: service_completed_successfully }
  install:
    image: faultline-applications/gitea
    volumes: ["gitea:/data"]
    command:
      - sh
      - -c
      - >-
        gitea migrate &&
        gitea admin user create --admin --username maintainer --password open-issues
        --email maintainer@example.org
    depends_on:
      db: { condition: service_healthy }
  db:
    image: faultline-applications/postgres
    restart: unless-stopped
    environment:
      POSTGRES_USER: gitea
      POSTGRES_PASSWORD: issue-tracker
    volumes: ["db:/var/lib/postgresql/data"]
    healthcheck:
      test: [CMD, pg_isready, --host, 127.0.0.1, --username, gitea]
      interval: 1s
      retries: 60
volumes:
  gitea:
  db:
