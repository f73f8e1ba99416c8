# Flower's HTTP API puts a task on RabbitMQ. A Celery worker runs it and stores its result.
services:
  flower:
    image: faultline-applications/celery
    restart: unless-stopped
    command: [flower, --basic-auth=operator:long-queue]
    ports: ["5555:5555"]
    volumes: ["results:/results"]
    depends_on: [queue]
  worker:
    image: faultline-applications/celery
    restart: unless-stopped
    command: [worker, --concurrency=2]
    volumes: ["results:/results"]
    depends_on: [queue]
  queue:
    image: faultline-applications/rabbitmq
    restart: unless-stopped
    volumes: ["queue:/var/lib/rabbitmq"]
volumes:
  results:
  queue:
