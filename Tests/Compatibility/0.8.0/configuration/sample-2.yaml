maintenance:
  - {group: db, cron: '0 3 * * 0', for: 1h, timezone: Europe/Berlin}
  - {node: 'edge/cam-*', label: site=north, cron: '30 22 1,15 * *', for: 90m}
