# Prometheus watches the detector of phi.yaml itself. The alerts about nodes come from Phi.
scrape_configs:
  - job_name: phi
    static_configs: [{targets: ["127.0.0.1:7780"]}]
    # After the first 'phi invite', a Prometheus with its own user needs a token. docs/how-to/prometheus.md shows how to make it.
    # authorization: {credentials_file: /etc/prometheus/phi.token}

# A copy of tools/prometheus/detector.yml.
rule_files: [detector.yml]

alerting:
  alertmanagers:
    - static_configs: [{targets: ["localhost:9093"]}]
