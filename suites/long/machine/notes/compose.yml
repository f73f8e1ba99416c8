# A small stack, since the machine that runs it is emulated. BusyBox serves each note as a file.
services:
  notes:
    image: node:24-slim
    command: [/bin/busybox, httpd, -f, -p, "8080", -h, /www]
    restart: always
    ports: ["127.0.0.1::8080"]
    volumes: [notes:/www/notes, ./write:/www/cgi-bin/write:ro]
    healthcheck:
      test: [CMD, /bin/busybox, touch, /www/notes/checked]
      interval: 5s
volumes:
  notes:
