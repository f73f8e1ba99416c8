name: shop

services:
  app:
    build: ./app
    image: shop-app:latest
    container_name: shop-app
    env_file: shop.env
    restart: unless-stopped
    networks: [front, back]
    volumes:
      - ./uploads:/uploads
      - ./last-start.txt:/last-start.txt
    depends_on:
      migrate:
        condition: service_completed_successfully
    healthcheck:
      test: [CMD, test, -f, /tmp/ready]
      interval: 1s
      retries: 60
  migrate:
    image: postgres:18
    env_file: shop.env
    command: [sh, -c, 'psql "$$DATABASE_URL" -c "CREATE TABLE IF NOT EXISTS orders (id serial)"']
    networks: [back]
    depends_on:
      db:
        condition: service_healthy
  db:
    image: postgres:18
    env_file: shop.env
    networks:
      back:
        aliases: [database]
    volumes:
      - data:/var/lib/postgresql
    healthcheck:
      test: pg_isready -h 127.0.0.1
      interval: 1s
      retries: 60

networks:
  front:
  back:
    name: shop-back
    internal: true

volumes:
  data:
    name: shop-data
