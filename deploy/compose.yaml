# Three nodes on one host. docs/operate/run.md shows how to build the image and start them.
name: octopii

x-node: &node
  image: octopii
  pull_policy: never
  init: true
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  command: [node, --json]
  restart: unless-stopped
  # Longer than closeTimeoutMs (8 s), so that the node can transfer leadership.
  stop_grace_period: 30s
  # Compose reads this file as you. If it were mounted, the container's user could not read it.
  env_file: secret.env
  environment:
    OCTOPII_CLUSTER: shop
    OCTOPII_DISCOVERY_NAME: octopii:7001
    OCTOPII_DISCOVERY_SIZE: "3"
    OCTOPII_LISTEN_ADDRESS: "[::]:7001"
    OCTOPII_HTTP: "[::]:7700"
    OCTOPII_DIRECTORY: /var/lib/octopii/data
  healthcheck:
    test:
      - CMD
      - node
      - -e
      # Podman 4 would split this argument at a space.
      - 'fetch("http://127.0.0.1:7700/readyz").then(({ok})=>process.exit(ok?0:1))'
    interval: 10s
    start_period: 2m

services:
  octopii-0:
    <<: *node
    hostname: octopii-0
    networks: { default: { aliases: [octopii, octopii-0.octopii] } }
    ports: ["127.0.0.1:7700:7700"]
    volumes:
      - data-0:/var/lib/octopii
  octopii-1:
    <<: *node
    hostname: octopii-1
    networks: { default: { aliases: [octopii, octopii-1.octopii] } }
    ports: ["127.0.0.1:7701:7700"]
    volumes:
      - data-1:/var/lib/octopii
  octopii-2:
    <<: *node
    hostname: octopii-2
    networks: { default: { aliases: [octopii, octopii-2.octopii] } }
    ports: ["127.0.0.1:7702:7700"]
    volumes:
      - data-2:/var/lib/octopii

volumes:
  data-0:
  data-1:
  data-2:
