apiVersion: v2
name: blumfeld
description: A cluster of Blumfeld Kafka brokers
type: application
version: 0.3.0
kubeVersion: ">=1.28.0-0" # a pod gets its node id from the label apps.kubernetes.io/pod-index
