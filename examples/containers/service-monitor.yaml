# For the Prometheus Operator. The job has the name of the service, "phi", as the alerts expect.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {name: phi}
spec:
  selector: {matchLabels: {app: phi}}
  endpoints: [{port: http, interval: 15s, authorization: {credentials: {name: phi-prometheus, key: prometheus.token}}}]
