# A work queue with retry backoff, key order, due times and dead letters.
topics:
  jobs:
    partitions: 1
  dlq.jobs:
    partitions: 1
    config: {errors.deadletterqueue.group.enable: true}

groups:
  workers:
    config:
      share.auto.offset.reset: earliest
      share.ordering: key
      share.delivery.count.limit: 10
      share.retry.backoff.ms: 1s
      share.retry.backoff.max.ms: 1m
      share.delivery.time.header: deliver-at
      errors.deadletterqueue.topic.name: dlq.jobs
      errors.deadletterqueue.copy.record.enable: true
