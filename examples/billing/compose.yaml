services:
  kafka:
    image: blumfeld
    ports: ["127.0.0.1:9092:9092"]
    volumes: ["./kafka:/etc/blumfeld/init:ro"]
    environment:
      BLUMFELD_INIT: /etc/blumfeld/init/cluster.yaml
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:19092,PLAINTEXT_HOST://localhost:9092
  billing:
    build: .
    command: -brokers kafka:19092
    depends_on:
      kafka: {condition: service_healthy} # the broker is healthy once it has applied the file
