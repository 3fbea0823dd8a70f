# A detector, and a web server whose sidecar sends heartbeats. Push the image to your registry first, and name it below. After you have applied this file,
# invite the sidecars, which wait for this secret:
#   kubectl exec deployment/phi -- phi invite web | kubectl create secret generic phi-invitation --from-file=token=/dev/stdin
# For the live page (kubectl port-forward service/phi 7780) and for Prometheus, make a token:
#   kubectl exec deployment/phi -- sh -c 'phi keygen --token prometheus >>state/keys/roles/tokens && cat prometheus.token' >prometheus.token
#   kubectl create secret generic phi-prometheus --from-file prometheus.token
# After a change of the ConfigMap, wait until 'phi status' says that the file has changed, and load it:
#   kubectl exec deployment/phi -- sh -c 'kill -HUP 1'
# This file is checked against the schemas of Kubernetes, but has not run in a cluster.
apiVersion: v1
kind: ConfigMap
metadata: {name: phi}
data:
  phi.yaml: |
    # The name of the service, which the invitations get.
    listen: phi
    http: 0.0.0.0:7780
    groups:
      # Pods get new names, so dead ones never return. A pod that is deleted says goodbye, so only min_trusted tells you that too few are left.
      web: {members: replaceable, min_trusted: 2, incidents: {after: 1m}, retention: 1h}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: phi}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 2Gi}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: phi}
spec:
  # Only one detector can use a state directory.
  replicas: 1
  strategy: {type: Recreate}
  selector: {matchLabels: {app: phi}}
  template:
    metadata: {labels: {app: phi}}
    spec:
      # Otherwise the service "phi" sets variables such as PHI_PORT, and the detector logs a warning for each.
      enableServiceLinks: false
      # With the default policy, each mount would make the secret key readable for the group.
      securityContext:
        fsGroupChangePolicy: OnRootMismatch
        fsGroup: 10001
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
        # For probes that run ping.
        sysctls: [{name: net.ipv4.ping_group_range, value: 10001 10001}]
      containers:
        - name: phi
          image: phi:0.11.0
          env: [{name: PHI_STATE, value: /var/lib/phi/state}]
          ports:
            - {name: heartbeats, containerPort: 7710}
            - {name: events, containerPort: 7711}
            - {name: control, containerPort: 7712}
            - {name: http, containerPort: 7780}
          startupProbe: {httpGet: {path: /readyz, port: http}, periodSeconds: 1, failureThreshold: 300}
          livenessProbe: {httpGet: {path: /livez, port: http}}
          readinessProbe: {httpGet: {path: /readyz, port: http}, periodSeconds: 1}
          # No limit on CPU: throttling pauses the detector.
          resources: {requests: {cpu: 100m, memory: 256Mi}, limits: {memory: 1Gi}}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: configuration, mountPath: /etc/phi}
            - {name: state, mountPath: /var/lib/phi}
      volumes:
        - {name: configuration, configMap: {name: phi}}
        - {name: state, persistentVolumeClaim: {claimName: phi}}
---
apiVersion: v1
kind: Service
metadata: {name: phi, labels: {app: phi}}
spec:
  selector: {app: phi}
  # After a restart, nodes have five seconds to reconnect. They must not wait for a probe.
  publishNotReadyAddresses: true
  ports:
    - {name: heartbeats, port: 7710}
    - {name: events, port: 7711}
    - {name: control, port: 7712}
    - {name: http, port: 7780}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 3
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
        - name: web
          image: nginx:1.28
          readinessProbe: {httpGet: {path: /, port: 80}}
        - name: heartbeats
          image: phi:0.11.0
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: PHI_INVITATION, valueFrom: {secretKeyRef: {name: phi-invitation, key: token}}}
          # Heartbeats begin when the server answers, and end with a failure report when it no longer does.
          # The container runs on, because its end would take the pod out of service.
          command:
            - sh
            - -c
            - |
              check='curl --fail --silent --max-time 2 --output /dev/null http://127.0.0.1/'
              trap 'kill $! 2>/dev/null; wait; exit 0' TERM
              while sleep 1; do
                $check || continue
                phi-beat --group web --node "$POD" --while "while $check; do sleep 1; done; sleep 1; exit 1" &
                wait
              done
