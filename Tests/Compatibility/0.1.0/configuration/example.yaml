# A detector for two groups of nodes. Check it with
#
#   phi detect --config examples/phi.yaml --check-config
#
# docs/configuration.md has every key. What is left out has its default.

# Where nodes connect. '*' is every address of this machine.
heartbeats: ["tcp://*:7710"]

# How certain is certain enough, for whom: the least certain first.
levels:
  suspect: mistakes=1/7d,within=10s  # stop sending requests there
  evict: mistakes=1/365d  # put another one in its place

groups:
  edge:
    # Behind mobile links: rather late than wrong.
    levels: {suspect: mistakes=1/30d}
    # Suspected if they are not heard at all.
    expect: [edge-1, edge-2]

nodes:
  edge/edge-2: {levels: {suspect: phi=12}}

# Nodes that restart with the power get some time to come up.
join_within: 5m
retention: 24h

# Half of a group silent at once is more likely our own network.
hold: {share: 0.5, least: 3, longest: 30s}

# Five suspicions in ten minutes: trusted again after a minute without one.
damping: {flaps: 5, within: 10m, calm: 1m}

limits: {nodes: 10000}
log: json
