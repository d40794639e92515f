# The cases of the image. Their helpers are in `drive`. Each case begins in an empty folder, without containers and volumes.
# shellcheck shell=bash disable=SC2153,SC2154,SC2317 # `run` and `drive` set variables, and the helpers call functions

data=/var/lib/kafka/data

case_files() {
  # shellcheck disable=SC2016 # the shell in the container expands them
  podman run --rm blumfeld sh -ec '
    [ "$(id -u)" = 1000 ]
    [ "$(grep -c "BEGIN CERTIFICATE" /etc/ssl/certs/ca-certificates.crt)" -gt 50 ]
    grep -q github.com/twmb/franz-go /usr/share/doc/blumfeld/NOTICES
    grep -q "GNU GENERAL PUBLIC LICENSE" /usr/share/doc/busybox/GPL-2
    [ -z "$(find / -xdev -type f -perm -002)" ]'
}

case_first_steps() {
  launch follow "docker run --name kafka -p"
  await "Blumfeld serves on localhost:9092"
  await "start the container with -e CONSOLE_PASSWORD="
  healthy
  works localhost:9092
  keep
  says kept follow "docker exec kafka blumfeld topic list"
  podman stop kafka
  wait "$launched"
  launch podman start --attach kafka
  started
  kept
  podman kill kafka
  wait "$launched" || true
  launch podman start --attach kafka
  started
  kept
}

case_arguments() {
  start -e TZ=Asia/Kolkata -e KAFKA_UNKNOWN_KEY=1 blumfeld --secure --log-level debug # for a line with a time
  await "[+]05:30"
  healthy
  remove
  start blumfeld /etc/kafka/docker/run BLUMFELD_SECURE=true --log-level info
  await "Clients need SASL_SSL"
  refused "must be true or false" -e BLUMFELD_SECURE=yes blumfeld
}

# The engine gives neither the flags of the broker nor the variables of a script to the health check.
case_health_with_flags() {
  start blumfeld --listeners PLAINTEXT://:7000 --node-id 3 --log-dirs /tmp/elsewhere
  healthy
  eval "$(quoted "blumfeld token --container")" | grep -c .
  remove
  start blumfeld sh -c 'export KAFKA_LISTENERS=PLAINTEXT://:7000; /etc/kafka/docker/run KAFKA_NODE_ID=3; echo ended'
  healthy
}

case_temporary() {
  start -p 9092:9092 --read-only --read-only-tmpfs=false --tmpfs /tmp -v "data:$data" blumfeld --temporary
  healthy
  works localhost:9092
  keep
  podman stop kafka
  wait "$launched"
  launch podman start --attach kafka
  started
  says "No topics found" podman exec kafka blumfeld topic list
  remove
  start blumfeld --temporary --secure
  healthy
  refused "cannot be used with log.dirs" -e KAFKA_LOG_DIRS=/tmp/elsewhere blumfeld --temporary
}

case_init() {
  mkdir kafka
  echo 'topics: {kept: {records: kept.jsonl}}' >kafka/cluster.yaml
  echo '{"value": "an old record"}' >kafka/kept.jsonl
  launch follow BLUMFELD_INIT=
  started
  kept
  podman rm --all --force
  # This broker cannot reach the address that it advertises.
  start -p 19092:9092 -v ./kafka:/init:ro -e KAFKA_LISTENERS=PLAINTEXT://:9092 \
    -e KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:19092 blumfeld --init /init/cluster.yaml
  healthy
  kept localhost:19092
  remove
  echo 'topics: {kept: {partitons: 1}}' >kafka/cluster.yaml
  refused "/init/cluster.yaml:1: " -v ./kafka:/init:ro -e BLUMFELD_INIT=/init/cluster.yaml blumfeld
}

case_console() {
  get() { podman run --rm --network host blumfeld wget -q -O - "$1"; }
  echo apples >console-password
  launch follow CONSOLE_PASSWORD_FILE=
  await "Console: http://localhost:9092"
  says 401 get http://127.0.0.1:9092/console/
  says "<title>" get http://anybody:apples@127.0.0.1:9092/console/
  chmod 600 console-password
  refused "runs as user 1000, and /run/secrets/console belongs to user 0" \
    -v ./console-password:/run/secrets/console:ro -e CONSOLE_PASSWORD_FILE=/run/secrets/console blumfeld
}

case_secure() {
  launch follow "docker run --name safe"
  started
  healthy safe
  follow "docker exec safe"
  follow "docker cp safe:"
  works localhost:9092 -F client/librdkafka.properties -X ssl.ca.location=client/ca.pem
  podman rm --force safe
  refused "add that flag" -v "kafka-data:$data" blumfeld
  # The container that follows has another address, and other containers call it by a name.
  podman network create apps
  start --network apps --network-alias queue --hostname queue -p 9092:9092 -v "kafka-data:$data" blumfeld --secure
  works localhost:9092 -F client/librdkafka.properties -X ssl.ca.location=client/ca.pem
  echo "a record" | podman run --rm -i --network apps -v "kafka-data:$data:ro" blumfeld \
    blumfeld produce orders -b queue:9092 --command-config "$data/client/client.properties"
}

# OpenShift gives a container a random user in the group 0.
case_users() {
  local user
  for user in 12345:12345 1000680000:0; do
    start --user "$user" -p 9092:9092 blumfeld
    healthy
    works localhost:9092
    podman exec kafka blumfeld profile add own -b localhost:9092
    remove
  done
  start --user 12345:12345 -e KAFKA_NUM_PARTITIONS=2 blumfeld --secure
  healthy
}

case_volumes() {
  local path count=0
  for path in "$data" /var/lib/kafka /bitnami /bitnami/kafka /bitnami/kafka/data /kafka /tmp/kraft-combined-logs /tmp/kafka-logs; do
    start --user 12345:12345 -v "data$((++count)):$path" -e KAFKA_CREATE_TOPICS=orders -e KAFKA_NUM_PARTITIONS=2 blumfeld
    remove
    [[ -n $(find "$(podman volume inspect --format '{{.Mountpoint}}' "data$count")" -name orders-1) ]]
  done
  start -v "data:$data" -e KAFKA_LOG_DIRS=/tmp/elsewhere blumfeld
  await "the volume at $data is not used"
}

# repair VOLUME: runs the command that the refused container has printed.
repair() { podman run --rm --user 0 -v "$1" blumfeld sh -c "$(sed -n 's/^blumfeld: .*--user 0: //p' log)"; }

case_volume_of_another_user() {
  local volume=kafka-data:$data
  start -p 9092:9092 -v "$volume" blumfeld
  keep
  remove
  refused "runs as user 12345, and .* belongs to user 1000: .*--user 1000" --user 12345:12345 -v "$volume" blumfeld
  follow "blumfeld chown -R"
  start --user 12345:12345 -p 9092:9092 -v "$volume" blumfeld
  kept
  remove
  # One start as root leaves files of two users.
  start --user 0 -v "$volume" -e KAFKA_CREATE_TOPICS=orders blumfeld
  remove
  refused "runs as user 12345, and .* belongs to user 0" --user 12345:12345 -v "$volume" blumfeld
  repair "$volume"
  start --user 12345:12345 -p 9092:9092 -v "$volume" blumfeld
  kept
}

case_folder_of_the_host() {
  id() { echo 501; }
  mkdir() { command mkdir "$@" && chown 501:501 "$@"; } # as this user
  launch follow "mkdir data &&"
  started
  works localhost:9092
  [[ $(stat -c %u data/meta.properties) == 501 ]]
  # Docker creates a missing folder as root.
  command mkdir "of root"
  refused "runs as user 1000, and /bitnami belongs to user 0" -v "$PWD/of root:/bitnami" blumfeld --secure
  repair "$PWD/of root:/bitnami"
  start -v "$PWD/of root:/bitnami" blumfeld --secure
}

case_read_only() {
  local strict=(--read-only --read-only-tmpfs=false --cap-drop all --security-opt no-new-privileges)
  refused "mount a volume at $data" "${strict[@]}" blumfeld
  refused "--tmpfs /tmp" "${strict[@]}" blumfeld --temporary
  start "${strict[@]}" --user 12345:12345 -p 9092:9092 -v "data:$data" blumfeld
  healthy
  works localhost:9092
}

case_released_volumes() {
  local path count=0
  for path in "$data" /bitnami; do
    start -p 9092:9092 -v "data$((++count)):$path" released
    keep
    remove
    start -p 9092:9092 -v "data$count:$path" blumfeld
    kept
    remove
  done
  start --user 12345 -v "safe:$data" -e KAFKA_CREATE_TOPICS=orders released --secure
  podman cp "kafka:$data/client" .
  remove
  start --user 12345 -p 9092:9092 -v "safe:$data" blumfeld --secure
  says orders kcat -F client/librdkafka.properties -X ssl.ca.location=client/ca.pem -L -m 60
}

# The user publishes another port, and follows the doctor. The broker advertises 9092, where nobody listens outside.
case_other_port() {
  local remedy
  start -p 19092:9092 blumfeld
  podman cp kafka:/usr/bin/blumfeld .
  remedy=$(says "such as localhost:19092.* -p " ./blumfeld doctor -b localhost:19092)
  remove
  start -p "$(sed -E 's/.* -p ([0-9:]+).*/\1/' <<<"$remedy")" -e KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:19092 blumfeld
  await "-p 19092:19092"
  works localhost:19092
  ./blumfeld doctor -b localhost:19092
  remove
  start -p 19092:9092 -e "$(quoted KAFKA_LISTENERS=)" -e KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:19092 blumfeld
  healthy
  works localhost:19092
  remove
  launch follow "docker run -p 19092:19092"
  started
  works localhost:19092
}

# advertises HOST: checks the address that a client of the published port gets. On Linux, the container's own would work too.
advertises() { says "broker 1 at $1:9092" kcat -L -m 60 -b 127.0.0.1:9092; }

case_networks() {
  local network
  podman network create front
  podman network create back
  start --network front --network back -p 9092:9092 blumfeld
  advertises localhost
  for network in front back; do
    echo "a record" | podman run --rm -i --network "$network" blumfeld blumfeld produce orders -b kafka:9092
    # A published port can lead through each gateway.
    says "broker 1 at localhost:9092" kcat -L -m 60 -b "$(podman inspect --format "{{.NetworkSettings.Networks.$network.IPAddress}}" kafka)"
  done
  remove
  start --network slirp4netns -p 9092:9092 blumfeld # the network of rootless podman
  advertises localhost
  works localhost:9092
}

case_compose() {
  compose_file 1
  cat >docker-compose.override.yml <<'END'
services:
  app:
    image: blumfeld
    depends_on: {broker: {condition: service_healthy}}
    command: sh -c "echo from inside | kafka-console-producer --bootstrap-server broker:19092 --topic orders"
END
  launch compose up -d
  healthy app_broker_1 # without systemd, podman runs no check by itself
  wait "$launched"
  [[ $(podman wait app_app_1) == 0 ]]
  [[ $(timeout 60 kcat -C -b localhost:9092 -t orders -c 1) == "from inside" ]]
  says '"orders" with 6 partitions' kcat -L -m 60 -b localhost:9092
  works localhost:9092
  keep
  compose restart broker
  healthy app_broker_1
  kept
  compose down
}

case_compose_cluster() {
  local node
  all_healthy() { for node; do healthy "app_kafka${node}_1"; done; }
  status() { podman exec app_kafka2_1 blumfeld cluster "$@" -b kafka2:19092; }
  compose_file 2
  eval "$(quoted "> join.secret")"
  compose up -d
  all_healthy 1 2 3
  podman exec app_kafka2_1 blumfeld topic create kept --replicas 3 -b kafka2:19092
  keep localhost:9094
  works localhost:9093
  eventually status status
  compose down
  compose up -d # the nodes get other addresses
  all_healthy 1 2 3
  eventually status status
  compose stop kafka1
  eventually says "^ 2 brokers" kcat -L -b localhost:9093
  all_healthy 2 3
  kept localhost:9093
}

# The variables of the quick start for Kafka's image.
case_apache() {
  start -p 9092:9092 -e KAFKA_NODE_ID=1 \
    -e KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT \
    -e KAFKA_ADVERTISED_LISTENERS=PLAINTEXT_HOST://localhost:9092,PLAINTEXT://broker:19092 \
    -e KAFKA_PROCESS_ROLES=broker,controller -e KAFKA_CONTROLLER_QUORUM_VOTERS=1@broker:29093 \
    -e KAFKA_LISTENERS=CONTROLLER://:29093,PLAINTEXT_HOST://:9092,PLAINTEXT://:19092 \
    -e KAFKA_INTER_BROKER_LISTENER_NAME=PLAINTEXT -e KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER \
    -e KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1 -e KAFKA_LOG_DIRS=/tmp/kraft-combined-logs -e CLUSTER_ID=4L6g3nShT-eMCtK--X86sw blumfeld
  works localhost:9092
  podman exec kafka grep cluster.id=4L6g3nShT-eMCtK--X86sw /tmp/kraft-combined-logs/meta.properties
}

case_bitnami() {
  start -p 9094:9094 -v data:/bitnami/kafka -e KAFKA_CFG_NODE_ID=0 -e KAFKA_CFG_PROCESS_ROLES=controller,broker \
    -e KAFKA_CFG_CONTROLLER_QUORUM_VOTERS=0@kafka:9093 -e KAFKA_CFG_LISTENERS=PLAINTEXT://:9094,CONTROLLER://:9093 \
    -e KAFKA_CFG_CONTROLLER_LISTENER_NAMES=CONTROLLER -e KAFKA_KRAFT_CLUSTER_ID=abcdefghijklmnopqrstuv \
    --entrypoint /opt/bitnami/scripts/kafka/entrypoint.sh blumfeld /opt/bitnami/scripts/kafka/run.sh
  await "KafkaServer id=0"
  works localhost:9094
  healthy
  podman exec kafka grep cluster.id=abcdefghijklmnopqrstuv /bitnami/kafka/data/meta.properties
}

# A container that is created again has another host name.
case_wurstmeister() {
  local arguments=(-p 9095:9095 -v data:/kafka -e "HOSTNAME_COMMAND=echo 127.0.0.1" -e KAFKA_PORT=9095 -e KAFKA_ZOOKEEPER_CONNECT=localhost:2181)
  start --hostname first "${arguments[@]}" blumfeld start-kafka.sh
  await "Blumfeld serves on 127.0.0.1:9095"
  keep localhost:9095
  remove
  start --hostname second "${arguments[@]}" blumfeld start-kafka.sh
  await "data in /kafka/kafka-logs-first"
  kept localhost:9095
  refused "^blumfeld: .*controller.quorum.voters=" -e KAFKA_ZOOKEEPER_CONNECT=localhost:2181 -e KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=3 blumfeld
}

# Earlier versions have ignored Bitnami's variables and volume, so they have started like a container without variables.
case_old_data() {
  start -p 9092:9092 -v old:/tmp/kraft-combined-logs blumfeld
  keep
  remove
  start -p 9092:9092 -v old:/tmp/kraft-combined-logs -v new:/bitnami -e KAFKA_CFG_NODE_ID=5 -e KAFKA_CFG_LOG_DIRS=/bitnami/kafka/data blumfeld
  await "KafkaServer id=1"
  await "/bitnami/kafka/data is not used"
  kept
  healthy
}

case_entry_script() {
  cat >start.sh <<'END'
#!/bin/bash
set -e
cd /tmp
printf 'node.id=4\nlisteners=PLAINTEXT://:9096\n' >own.properties
id=$(kafka-storage.sh random-uuid)
[ ${#id} = 22 ]
/opt/kafka/bin/kafka-storage.sh format -t "$id" -c own.properties --add-scram 'SCRAM-SHA-256=[name=a,password=b]'
exec /opt/kafka/bin/kafka-server-start.sh own.properties --override num.partitions=2
END
  chmod 755 start.sh
  start --read-only -p 9096:9096 -v ./start.sh:/start.sh:ro blumfeld /start.sh
  await "KafkaServer id=4"
  await "add-scram has no effect"
  works localhost:9096
  healthy
}

case_tools() {
  if podman run --rm blumfeld kafka-broker-api-versions --bootstrap-server localhost:9092; then return 1; fi
  start --health-cmd "kafka-topics.sh --list --bootstrap-server localhost:9092" blumfeld
  healthy
  podman exec -i kafka sh -e <<'END'
kafka-topics --bootstrap-server localhost:9092 --create --if-not-exists --topic orders --partitions 1 --replication-factor 1
for folder in "" /bin/ /usr/bin/ /opt/kafka/bin/ /opt/bitnami/kafka/bin/; do
  [ "$(${folder}kafka-topics.sh --list --bootstrap-server localhost:9092)" = orders ]
done
kafka-broker-api-versions --bootstrap-server localhost:9092
kafka-cluster.sh cluster-id --bootstrap-server localhost:9092
echo "a record" | kafka-console-producer.sh --bootstrap-server localhost:9092 --topic orders
[ "$(kafka-console-consumer --bootstrap-server localhost:9092 --topic orders --from-beginning --max-messages 1)" = "a record" ]
END
}

# module LANGUAGE ROW COMMAND…: runs a program with Testcontainers, which must have the code in these rows of the manual.
module() {
  local codes code
  codes=$(sed -n "s/^| $2[^|]* | \`\(.*\)\` |\$/\1/p" "$manual" | grep .)
  while read -r code; do
    grep -qF -- "$code" "$here/testcontainers/$1"/[Mm]ain.*
  done <<<"$codes"
  # The first two would pull images. With the others, a module behaves the same if this suite itself runs in a container.
  TESTCONTAINERS_RYUK_DISABLED=true TESTCONTAINERS_CHECKS_DISABLE=true TESTCONTAINERS_CONNECTION_MODE=docker_host \
    TESTCONTAINERS_HOST_OVERRIDE=localhost timeout 600 "${@:3}" "$here/round-trip"
}

case_java() {
  local jars
  for jars in "$CACHE"/java/[0-9]*; do
    module java Java "$JAVA" -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Duser.home="$HOME" -cp "$CACHE/java:$jars/*" Main
  done
}

case_go() { module go Go "$CACHE/go/main"; }

case_python() {
  eval "$(quoted "docker tag")"
  module python Python "$CACHE/python/venv/bin/python" "$CACHE/python/main.py"
}

# The module does not wait for the broker, and kcat tries again only with -E.
case_node() {
  eval "$(quoted "docker tag")"
  module node Node "$NODE" "$CACHE/node/main.mjs"
}
