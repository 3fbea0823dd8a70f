# A detector, a node, and Prometheus at http://127.0.0.1:9090. Start them with these commands, in this directory:
#   docker compose up --wait detector
#   docker compose exec -T detector phi invite web | sudo install -m 600 -o 10001 /dev/stdin invitation
#   phi keygen --token prometheus | docker compose exec -T detector tee -a /var/lib/phi/keys/roles/tokens
#   sudo chown 65534 prometheus.token
#   docker compose up --detach
# This file is checked against the schema of Compose, but has not run in a container engine.
services:
  detector:
    image: phi:0.7.0
    build: {context: ../.., dockerfile: examples/containers/Dockerfile}
    environment:
      PHI_LISTEN: detector
      PHI_HTTP: 0.0.0.0:7780
    volumes: ["state:/var/lib/phi"]
    restart: unless-stopped

  node:
    image: phi:0.7.0
    pull_policy: never
    command: [phi-beat, --group, web, --node, web-1]
    environment: {PHI_INVITATION: /run/secrets/invitation}
    secrets: [invitation]
    restart: unless-stopped
    healthcheck: {disable: true}
    depends_on: [detector]

  prometheus:
    image: prom/prometheus:v3.5.0
    ports: ["127.0.0.1:9090:9090"]
    volumes: ["../../tools/prometheus/incidents.yml:/etc/prometheus/incidents.yml:ro"]
    secrets: [prometheus.token]
    configs: [{source: prometheus, target: /etc/prometheus/prometheus.yml}]

configs:
  prometheus:
    content: |
      global: {scrape_interval: 5s, evaluation_interval: 5s}
      rule_files: [incidents.yml]
      scrape_configs:
        - job_name: phi
          authorization: {credentials_file: /run/secrets/prometheus.token}
          static_configs: [{targets: ["detector:7780"]}]

secrets:
  invitation: {file: invitation}
  prometheus.token: {file: prometheus.token}

volumes:
  state:
