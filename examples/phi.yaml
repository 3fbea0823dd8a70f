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
