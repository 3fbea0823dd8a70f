connect: []
control: [tcp://127.0.0.1:7712]
damping:
  calm: 1m
  flaps: 5
  within: 10m
detector: adaptive
events: [tcp://127.0.0.1:7711]
groups:
  any:
    levels:
      evict: mistakes=1/365d
      suspect: mistakes=1/1d
heartbeats: [tcp://127.0.0.1:7710]
hold:
  least: 3
  longest: 30s
  share: 0.5
http: off
join_within: 1m
levels:
  evict: mistakes=1/365d
  suspect: mistakes=1/1d
limits:
  events: 100000
  nodes: 1000000
log: logfmt
profile: none
record:
  file_size: 64MB
  folder: recordings
  total_size: 1GB
retention: 1d
shard: 1/1
state: none
steady: 1
