topics:
  prices:
    partitions: 3
    replicas: 2
    records: [{value: seeded}]
