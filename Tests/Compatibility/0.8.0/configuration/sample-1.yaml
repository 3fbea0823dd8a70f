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
