levels:
  suspect: mistakes=1/1d
  evict: mistakes=1/365d
groups:
  edge:
    levels: {suspect: 'mistakes=1/30d,within=20x'}
    expect: [edge-1, edge-2]
    interval: 10s
    hold: {min_excess: 5}
  db:
    hold: off
    trust_again_after: 3
nodes:
  db/db-1: {levels: {evict: mistakes=1/30d}}
