# Everything that the billing service needs from Kafka. No topic sets `replicas`, so each has one replica on a single
# broker, and three in a cluster.
topics:
  orders:
    partitions: 6
    config:
      retention.ms: 7d
      blumfeld.value.payload.validation: true # reject orders that do not match the schema
  prices:
    partitions: 1
    config: {cleanup.policy: compact}
    records: prices.jsonl
  invoices:
    partitions: 3
    config: {retention.ms: 90d}

schemas:
  orders-value: order.json
