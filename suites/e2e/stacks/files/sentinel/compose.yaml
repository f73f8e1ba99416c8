x-redis: &redis
  image: redis:7.2-alpine
  healthcheck:
    test: redis-cli -a "$$REDIS_PASSWORD" ping
    interval: 1s
  environment:
    REDIS_PASSWORD: ${REDIS_PASSWORD:-open-sesame}

services:
  redis-primary:
    <<: *redis
    command: sh -c 'exec redis-server --requirepass $$REDIS_PASSWORD --masterauth $$REDIS_PASSWORD --repl-diskless-sync no'
    networks:
      default:
        ipv4_address: 172.28.0.2
  redis-replica:
    <<: *redis
    command: sh -c 'exec redis-server --requirepass $$REDIS_PASSWORD --masterauth $$REDIS_PASSWORD --repl-diskless-sync no --replicaof redis-primary 6379'
    depends_on: [redis-primary]
  sentinel:
    <<: *redis
    command:
      - sh
      - -c
      - |
        echo "sentinel monitor mymaster 172.28.0.2 6379 2
        sentinel auth-pass mymaster $$REDIS_PASSWORD
        sentinel down-after-milliseconds mymaster 2000
        sentinel failover-timeout mymaster 2000" > sentinel.conf
        exec redis-server sentinel.conf --sentinel
    healthcheck:
      disable: true
    deploy:
      replicas: 3
    depends_on:
      redis-replica:
        condition: service_healthy

networks:
  default:
    ipam:
      config:
        - subnet: 172.28.0.0/24
