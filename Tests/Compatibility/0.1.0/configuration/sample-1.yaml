heartbeats: ["tcp://*:7710"]
levels:
  suspect: mistakes=1/1d,within=5s
  evict: phi=12
groups:
  edge:
    levels: {suspect: mistakes=1/7d}
    expect: [edge-1, edge-2]
nodes:
  edge/edge-1: {levels: {suspect: phi=12}}
hold: {share: 0.5, least: 3, longest: 30s}
damping: {flaps: 5, within: 10m, calm: 1m}
record: {folder: /var/lib/phi/recordings, file_size: 64MB, total_size: 1GB}
limits: {nodes: 10000}
