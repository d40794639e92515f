<?xml version="1.0" encoding="UTF-8"?>
<!-- Names the jars of an Apache Kafka 3.9 broker, the reference for everything that Kafka 4.0 removed.
     Nothing is compiled here: `KAFKA_RELEASE=3.9 kafka install` copies the jars to a directory. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>blumfeld.compat</groupId>
  <artifactId>apache-kafka-3</artifactId>
  <version>0</version>
  <packaging>pom</packaging>
  <properties>
    <kafka.version>3.9.1</kafka.version>
  </properties>
  <dependencies>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>${kafka.version}</version></dependency>
    <!-- Kafka 3 calls the API of log4j 1. The bridge lets both releases share log4j2.properties. -->
    <dependency><groupId>org.apache.logging.log4j</groupId><artifactId>log4j-slf4j-impl</artifactId><version>2.25.4</version></dependency>
    <dependency><groupId>org.apache.logging.log4j</groupId><artifactId>log4j-1.2-api</artifactId><version>2.25.4</version></dependency>
  </dependencies>
  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-dependency-plugin</artifactId>
        <version>3.8.1</version>
        <configuration>
          <includeScope>runtime</includeScope>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
