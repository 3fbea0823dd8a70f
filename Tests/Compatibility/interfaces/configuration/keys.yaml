cluster:
  ca_file: none
  cert_file: none
  detector: auto
  etcd: []
  id: auto
  key_file: none
  name: none
  password_file: none
  presence: auto
  replicas: auto
  user: none
connect: []
control: [tcp://127.0.0.1:7712]
damping:
  flaps: 5
  quiet_period: 1m
  within: 10m
detector: adaptive
events: [tcp://127.0.0.1:7711]
external_url: auto
groups:
  any:
    hold:
      max_duration: 30s
      min_excess: 3
      reconnection_time: 5s
      share: 0.5
    interval: unknown
    join_within: auto
    levels:
      evict: price=1000000,after=20x
      suspect: price=15000,initially=1/1000hb,after=3.2x
    on_close: 2x
    retention: auto
    trust_again_after: 1
heartbeats: [tcp://127.0.0.1:7710]
hold:
  max_duration: 30s
  min_excess: 3
  reconnection_time: 5s
  share: 0.5
http: 127.0.0.1:7780
incidents:
  after: auto
  domains: auto
  level: auto
  scope: auto
insecure: false
interval: unknown
join_within: auto
levels:
  evict: price=1000000,after=20x
  suspect: price=15000,initially=1/1000hb,after=3.2x
limits:
  connections: auto
  events: 100000
  groups: 1000
  history: 30d
  history_size: 1GB
  memory: auto
  new_nodes:
    burst: 100000
    rate: 2000
  node_metrics: 1000
  nodes: auto
  replies: 64
  subscriptions: 1000
listen: none
log: logfmt
log_level: info
maintenance: []
notify: []
on_close: 2x
probe: none
profile: any
record:
  file_size: 64MB
  folder: recordings
  total_size: 1GB
retention: auto
security:
  ipc_mode: 0600
  key: none
  previous_endpoints: []
  previous_key: none
  roles: none
shard: 1/1
state: /tmp/phi-compat-2isqj3m5/state-home/phi/detector-7710
trust_again_after: 1
