services:
  wordpress:
    image: faultline-applications/wordpress
    restart: unless-stopped
    ports: ["8080:80"]
    environment: &database
      WORDPRESS_DB_HOST: db
      WORDPRESS_DB_USER: wordpress
      WORDPRESS_DB_PASSWORD: many-posts
    depends_on:
      install: { condition: service_completed_successfully }
  install:
    image: faultline-applications/wordpress
    command: [php, /usr/share/wordpress-install.php]
    environment:
      <<: *database
      EDITOR_PASSWORD: second-draft
    depends_on:
      db: { condition: service_healthy }
  db:
    image: faultline-applications/mariadb
    restart: unless-stopped
    environment:
      MARIADB_USER: wordpress
      MARIADB_PASSWORD: many-posts
    volumes: ["db:/var/lib/mysql"]
    healthcheck:
      test: [CMD, mariadb, --host=127.0.0.1, --user=wordpress, --password=many-posts, -e, SELECT 1]
      interval: 1s
      retries: 60
volumes:
  db:
