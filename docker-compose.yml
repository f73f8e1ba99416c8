# Two hosts at two sites, a quorum service at a third, and Toxiproxy on every link.
#   docker compose up -d --wait
#   redis-cli -p 6380 set hello world
#   docker compose exec controller faultline console   # link to the web console
# Settings and a tour: docs/guides/demo-cluster.md

x-faultline: &faultline
  image: ${FAULTLINE_IMAGE:-localhost/faultline}
  pull_policy: never
  init: true
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: [no-new-privileges]
  logging: &logging { driver: json-file, options: { max-size: 1m, max-file: "2" } }

# Each service has its name as hostname, which `docker network connect` keeps. It drops aliases.
services:
  # Configures the others and serves the web console, /metrics, `faultline status`, `fault` and `heal`.
  controller:
    <<: *faultline
    hostname: controller
    build: &build
      context: .
      args: { NPM_CONFIG_REGISTRY: "${FAULTLINE_NPM_REGISTRY:-}" }
    command:
      - faultline
      - up
      - --controller
      - --level=${FAULTLINE_LEVEL:-2}
      - --guest=${FAULTLINE_GUEST:-kv}
      - --hosts=${FAULTLINE_HOSTS:-4}
      - --quorum=${FAULTLINE_QUORUM:-one}
      - --dr=${FAULTLINE_DR:-off}
      - --console=${FAULTLINE_CONSOLE_PORT:-6390}
    environment:
      FAULTLINE_IN_COMPOSE: "1"
      FAULTLINE_PROJECT: ${COMPOSE_PROJECT_NAME:-}
      FAULTLINE_DISTANCE: ${FAULTLINE_DISTANCE:-}
      FAULTLINE_FAILURE_TIMEOUT: ${FAULTLINE_FAILURE_TIMEOUT:-}
      FAULTLINE_START_TIMEOUT: ${FAULTLINE_START_TIMEOUT:-}
    ports: ["127.0.0.1:${FAULTLINE_CONSOLE_PORT:-6390}:6390"]
    networks: [site-a, site-b, site-q, clients]
    volumes: [state:/state, disk-a:/data/a, disk-b:/data/b, quorum:/data/q1, quorum-2:/data/q2, storage:/data/storage, disk-dr:/data/dr]

  toxiproxy:
    image: ghcr.io/shopify/toxiproxy:2.12.0
    hostname: toxiproxy
    logging: *logging
    user: "65534"
    read_only: true
    cap_drop: [ALL]
    environment: { LOG_LEVEL: fatal }
    networks: [site-a, site-b, site-q, clients]

  host-a:
    <<: *faultline
    hostname: host-a
    command: faultline-agent a
    networks: [site-a]
    volumes: [state:/state, disk-a:/data/a]

  host-b:
    <<: *faultline
    hostname: host-b
    command: faultline-agent b
    networks: [site-b]
    volumes: [state:/state, disk-b:/data/b]

  quorum:
    <<: *faultline
    hostname: quorum
    command: faultline-agent q1
    # Level 1 leaves this container idle.
    healthcheck: { test: "test -f /tmp/healthy || test ${FAULTLINE_LEVEL:-2} = 1" }
    networks: [site-q]
    volumes: [state:/state, quorum:/data/q1]

  quorum-2:
    <<: *faultline
    hostname: quorum-2
    profiles: [second-quorum]
    command: faultline-agent q2
    networks: [site-q]
    volumes: [state:/state, quorum-2:/data/q2]

  # A recovery site: FAULTLINE_DR=80ms docker compose --profile dr up -d --wait
  host-dr:
    <<: *faultline
    hostname: host-dr
    profiles: [dr]
    command: faultline-agent dr
    networks: [site-q]
    volumes: [state:/state, disk-dr:/data/dr]

  # Level 1: FAULTLINE_LEVEL=1 docker compose --profile pool up -d --wait
  host-c: &pool
    <<: *faultline
    hostname: host-c
    profiles: [pool]
    command: faultline-agent c
    healthcheck: { disable: true }
    networks: [site-a]
    volumes: [state:/state]

  host-d:
    <<: *pool
    hostname: host-d
    command: faultline-agent d
    networks: [site-b]

  storage:
    <<: *pool
    hostname: storage
    command: faultline-agent storage
    networks: [site-q]
    volumes: [state:/state, storage:/data/storage]

  # Clients connect to a site's switch, which follows the VM from host to host.
  switch-a:
    <<: *faultline
    hostname: switch-a
    command: faultline-agent s1
    networks: [clients]
    volumes: [state:/state]
    ports: ["127.0.0.1:${FAULTLINE_PORT:-6380}:6379"]

  switch-b:
    <<: *faultline
    hostname: switch-b
    command: faultline-agent s2
    networks: [clients]
    volumes: [state:/state]
    ports: ["127.0.0.1:${FAULTLINE_PORT_B:-6381}:6379"]

  # Simulation campaigns, independent of the cluster above: docs/guides/simulation.md
  queue:
    image: redis:7.2-alpine
    profiles: [campaign]
    command: [redis-server, --save, "", --protected-mode, "no"]
    user: "65534"
    read_only: true
    cap_drop: [ALL]
    networks: [campaign]
    ports: ["127.0.0.1:${FAULTLINE_QUEUE_PORT:-6389}:6379"]

  worker:
    <<: *faultline
    image: ${FAULTLINE_IMAGE:-localhost/faultline}-worker
    build: *build
    profiles: [campaign]
    command: faultline worker --jobs 1
    environment: { FAULTLINE_QUEUE: "redis://queue:6379" }
    depends_on: [queue]
    restart: on-failure
    healthcheck: { disable: true }
    networks: [campaign]

# The sites share no network, so nothing between them can bypass Toxiproxy.
networks:
  site-a: { internal: true }
  site-b: { internal: true }
  site-q: { internal: true }
  clients:
  campaign:

volumes:
  state:
  disk-a:
  disk-b:
  disk-dr:
  storage:
  quorum:
  quorum-2:
