# Three nodes of this application on one host, on ports 3001 to 3003. Ports 7701 to 7703 serve
# the dashboard at /ops/ and /ops/metrics without authentication, so keep those private.
#
#   npx octopii certs secret --cluster app --env --out secret.env   # once
#   docker compose up

x-node: &node
  image: ${COMPOSE_PROJECT_NAME}-app
  pull_policy: never
  init: true
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  restart: unless-stopped
  # Long enough for a node to finish its requests and transfer leadership.
  stop_grace_period: 30s
  # Compose reads this file as you. If it were mounted, the container's user could not read it.
  env_file: secret.env
  environment:
    OCTOPII_CLUSTER: app
    OCTOPII_DISCOVERY_NAME: octopii:7001
    OCTOPII_DISCOVERY_SIZE: "3"
    OCTOPII_LISTEN_ADDRESS: "[::]:7001"
    OCTOPII_DIRECTORY: /var/lib/octopii/data
    OCTOPII_HTTP: "[::]:7700"
  healthcheck:
    test:
      - CMD
      - node
      - -e
      # Podman 4 would split this argument at a space.
      - 'fetch("http://127.0.0.1:3000/ops/readyz").then(({ok})=>process.exit(ok?0:1))'
    interval: 10s
    start_period: 2m

services:
  app-0:
    <<: *node
    # Only this service builds the image, because separate builds could get different releases.
    build: .
    hostname: app-0
    networks: { default: { aliases: [octopii, app-0.octopii] } }
    ports: ["127.0.0.1:3001:3000", "127.0.0.1:7701:7700"]
    volumes: ["data-0:/var/lib/octopii"]
  app-1:
    <<: *node
    hostname: app-1
    networks: { default: { aliases: [octopii, app-1.octopii] } }
    ports: ["127.0.0.1:3002:3000", "127.0.0.1:7702:7700"]
    volumes: ["data-1:/var/lib/octopii"]
  app-2:
    <<: *node
    hostname: app-2
    networks: { default: { aliases: [octopii, app-2.octopii] } }
    ports: ["127.0.0.1:3003:3000", "127.0.0.1:7703:7700"]
    volumes: ["data-2:/var/lib/octopii"]

volumes:
  data-0:
  data-1:
  data-2:
