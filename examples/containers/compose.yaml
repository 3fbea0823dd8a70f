# A detector, three nodes, and an Alertmanager that shows the alerts. In this directory, run:
#   docker compose up
# The page is http://127.0.0.1:7780, and the service "setup" prints its token. The alerts are at http://127.0.0.1:9093.
# docs/how-to/deploy.md has the next steps.
name: phi

services:
  detector:
    image: phi:0.11.0
    pull_policy: never
    # With PACKAGES=dist in your environment, the image is made from the packages in ../../dist.
    build: {context: ../.., dockerfile: examples/containers/Dockerfile, args: [PACKAGES]}
    ports: ["127.0.0.1:7780:7780"]
    # The whole directory, because the mount of a single file keeps the old contents after an editor has replaced it.
    volumes: ["./config:/etc/phi:ro", "state:/var/lib/phi"]
    # For probes that run ping.
    sysctls: {net.ipv4.ping_group_range: 10001 10001}
    restart: unless-stopped
    depends_on: [alertmanager]

  # Makes the secrets once, keeps them with the detector's state, and gives the other services their own.
  setup:
    image: phi:0.11.0
    pull_policy: never
    user: "0:0"
    network_mode: none
    command:
      - sh
      - -ec
      - |
        if [ ! -d secrets ]; then
          rm -rf unfinished
          mkdir -m 700 unfinished
          phi keygen --token unfinished/browser >>keys/roles/tokens
          phi keygen --token unfinished/prometheus >>keys/roles/tokens
          phi invite web >unfinished/invitation
          chown -R 10001:10001 unfinished keys/roles
          mv unfinished secrets
        fi
        install -m 600 -o 10001 secrets/invitation /run/node/invitation
        install -m 600 -o 65534 secrets/prometheus.token /run/prometheus/token
        echo 'Open http://127.0.0.1:7780, and enter this read-only token:'
        cat secrets/browser.token
    volumes: ["state:/var/lib/phi", "invitation:/run/node", "prometheus-token:/run/prometheus"]
    depends_on: {detector: {condition: service_healthy}}

  # Each node has the name of its host, which is the id of its container.
  node:
    image: phi:0.11.0
    pull_policy: never
    command: [phi-beat, --group, web]
    environment: {PHI_INVITATION: /run/node/invitation}
    volumes: ["invitation:/run/node:ro"]
    deploy: {replicas: 3}
    restart: unless-stopped
    depends_on: {setup: {condition: service_completed_successfully}}

  alertmanager:
    image: prom/alertmanager:v0.28.1
    command:
      - --config.file=/etc/alertmanager/alertmanager.yml
      - --storage.path=/alertmanager
      - --web.external-url=http://127.0.0.1:9093
      - --cluster.listen-address=
    ports: ["127.0.0.1:9093:9093"]
    volumes: ["./config/alertmanager.yml:/etc/alertmanager/alertmanager.yml:ro", "alertmanager:/alertmanager"]
    restart: unless-stopped

  # Only with: docker compose --profile prometheus up
  prometheus:
    profiles: [prometheus]
    image: prom/prometheus:v3.5.0
    command:
      - --config.file=/etc/prometheus/prometheus.yml
      - --storage.tsdb.path=/prometheus
      - --web.external-url=http://127.0.0.1:9090
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - ./config/prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ../../tools/prometheus/detector.yml:/etc/prometheus/detector.yml:ro
      - prometheus-token:/run/prometheus:ro
      - prometheus:/prometheus
    restart: unless-stopped
    depends_on: {setup: {condition: service_completed_successfully}}

volumes:
  state:
  invitation:
  prometheus-token:
  alertmanager:
  prometheus:
