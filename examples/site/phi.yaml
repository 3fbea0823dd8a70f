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
