services:
  app:
    ports: ["127.0.0.1:18080:8080"]
    environment:
      QUERIES: 5
