--- # examples/containers/config/phi.yaml
# The detector of compose.yaml. After a change, run: docker compose exec detector sh -c 'kill -HUP 1'

# The name of its service, at which invited containers reach it.
listen: detector
state: /var/lib/phi
http: 0.0.0.0:7780

# Where your browser finds the page. Alerts link to it.
external_url: http://127.0.0.1:7780/

# Containers get this long to start, or to be replaced, before you are alerted.
incidents: {after: 30s}

groups:
  # A new container has a new name, and takes the place of a dead one.
  # A container that you stop says goodbye, so only min_trusted tells you that none is left.
  web: {members: replaceable, min_trusted: 1}

notify:
  - {alertmanager: "http://alertmanager:9093"}
--- # examples/phi.yaml
# A detector for two groups of nodes. Check it with
#
#   phi keygen --init keys
#   phi detect --config examples/phi.yaml --check-config
#
# docs/reference/configuration.md has every key. What is left out has its default.

# Where nodes connect. '*' is every address of this machine.
heartbeats: ["tcp://*:7710"]
# From 'phi keygen --init keys'.
security: {key: keys/detector.key, roles: keys/roles}

# How certain is certain enough, for whom: the least certain first.
levels:
  suspect: price=15000,initially=1/1000hb,after=3.2x,within=10s  # stop sending requests there
  evict: timeout=1m  # put another one in its place

groups:
  edge:
    # Behind mobile links: rather late than wrong.
    levels: {suspect: 'price=100000,after=5x'}
    # Suspected if they are not heard at all.
    expect: [edge-1, edge-2]

nodes:
  edge/edge-2: {levels: {suspect: 'mistakes=1/30d,within=20x'}}

# Expected nodes get some time to come up with the power, and to return after a goodbye.
join_within: 5m
retention: 24h

# Half of a group silent at once is more likely our own network.
hold: {share: 0.5, min_excess: 3, max_duration: 30s}

# A node whose connection closed has two of its intervals to be heard again, and at least a second.
# A duration below a second, such as 300ms, is exact.
on_close: 2x

# Five suspicions in ten minutes: trusted again after a minute without one.
damping: {flaps: 5, within: 10m, quiet_period: 1m}

limits: {nodes: 10000}
log: json
--- # examples/site/phi.yaml
# One small installation: nine nodes on three machines, each in its own rack, two jobs, and two probed servers.
# Copy this directory, and run 'phi detect --config phi.yaml' there. Paths start at the directory in which you run phi.

# What the detector has learned and which alerts are open.
state: state

# Where invited machines connect, with keys. Write this machine's own address here: 127.0.0.2 lets you try the site on one machine.
listen: 127.0.0.2

# The live page, the pings of jobs, and /metrics, which prometheus.yml scrapes.
http: 127.0.0.1:7780

# Nodes register themselves, so a list is not required. But only a listed node is missed if it never starts.
# Racks need no setting here: start each node with --label rack=NAME, and a rack that fails is one alert.
groups:
  web:
    expect: ["web-{1..6}"]
  db:
    expect: ["db-{1..3}"]
    # Also alert if fewer than two are left.
    min_trusted: 2

# Jobs, with the cron expressions of their crontabs. Phi learns how late each one may be, unless you give it a grace.
nodes:
  jobs/backup: {schedule: "0 3 * * *", timezone: Europe/Berlin}
  jobs/report: {schedule: "0 6 * * mon-fri", timezone: Europe/Berlin, grace: 1h}

# Servers that send no heartbeats. docs/reference/probes.md has every key.
probe:
  - {node: servers/shop, url: "http://127.0.0.1:8080/", every: 1s}
  - {node: servers/postgres, url: "tcp://127.0.0.1:5432", every: 1s}

# Who is told. docs/reference/notifications.md also has slack, pagerduty, ntfy, email, and webhook.
notify:
  - {alertmanager: "http://localhost:9093"}
--- # sample 1 of docs/explanation/incidents.md
groups:
  staging: {incidents: {after: 1h}}
nodes:
  jobs/sync: {incidents: {after: 90s}}
--- # sample 1 of docs/how-to/high-availability.md
cluster:
  name: shop
  etcd: ['https://192.0.2.1:2379', 'https://192.0.2.2:2379', 'https://192.0.2.3:2379']
  ca_file: /etc/etcd/etcd.crt
  user: phi
  password_file: /etc/phi/etcd.password
--- # sample 2 of docs/how-to/page-someone.md
notify:
  - {alive: 'https://hc-ping.com/UUID'}
--- # sample 1 of docs/how-to/probe.md
probe:
  - https://shop.example.org/health
  - {node: db/main, url: 'tcp://db-1:5432', every: 5s}
  - {node: web/api, url: 'https://api.example.org/', expect: '"status":"UP"'}
--- # sample 3 of docs/how-to/probe.md
probe:
  - {node: web/intranet, url: 'https://in.example.org/', follow_redirects: false}  # the redirect is enough
  - {node: web/files, url: 'https://files.example.org/', status: [200, 401]}  # a request for a password is enough
--- # sample 4 of docs/how-to/probe.md
probe:
  - node: db/main
    livenessProbe: {exec: {command: [pg_isready, -h, db-1, -p, 5432]}, timeoutSeconds: 5}
--- # sample 1 of docs/reference/configuration.md
# Machines with an invitation can connect.
listen: 192.0.2.1

levels:
  suspect: mistakes=1/1d,within=5s
  evict: mistakes=1/30d

groups:
  edge:
    levels: {suspect: mistakes=1/7d}
    expect: [edge-1, edge-2]
    retention: 7d
    on_close: off
nodes:
  edge/edge-1: {levels: {suspect: 'mistakes=1/30d,within=10x'}}

hold: {share: 0.5, min_excess: 3, max_duration: 30s}
damping: {flaps: 5, within: 10m, quiet_period: 1m}
state: phi-state
record: {folder: recordings, file_size: 64MB, total_size: 1GB}
limits: {nodes: 10000}
--- # sample 2 of docs/reference/configuration.md
maintenance:
  - {group: db, cron: '0 3 * * 0', for: 1h, timezone: Europe/Berlin}
  - {group: shop, cron: '0 22 * * *', for: 9h, alerts_only: true}
