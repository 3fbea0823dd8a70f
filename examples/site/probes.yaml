# The servers that the detector of phi.yaml probes. docs/reference/probes.md has every key.
targets:
  - node: shop
    group: servers
    host: 127.0.0.1
    livenessProbe: {httpGet: {path: /, port: 8080}, periodSeconds: 1}
  - node: postgres
    group: servers
    host: 127.0.0.1
    livenessProbe: {tcpSocket: {port: 5432}, periodSeconds: 1}
