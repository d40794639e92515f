<?xml version="1.0" encoding="UTF-8"?>
<!-- Runs tests with @EmbeddedKafka on Blumfeld. integration/dist writes the jar. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>blumfeld</groupId>
  <artifactId>blumfeld-spring</artifactId>
  <version>VERSION</version>
  <properties>
    <maven.compiler.release>11</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
  </properties>
  <dependencies>
    <dependency><groupId>blumfeld</groupId><artifactId>blumfeld-kafkatest</artifactId><version>VERSION</version></dependency>
    <!-- The oldest supported versions, which JDK 11 can read. The exclusions save the download of Kafka's server. -->
    <dependency>
      <groupId>org.springframework.kafka</groupId><artifactId>spring-kafka-test</artifactId><version>2.8.11</version><scope>provided</scope>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
    <dependency>
      <groupId>org.apache.kafka</groupId><artifactId>kafka-clients</artifactId><version>3.1.2</version><scope>provided</scope>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
    <dependency><groupId>org.springframework</groupId><artifactId>spring-context</artifactId><version>5.3.31</version><scope>provided</scope></dependency>
    <dependency><groupId>org.springframework</groupId><artifactId>spring-test</artifactId><version>5.3.31</version><scope>provided</scope></dependency>
    <dependency><groupId>org.junit.jupiter</groupId><artifactId>junit-jupiter-api</artifactId><version>5.8.2</version><scope>provided</scope></dependency>
    <dependency><groupId>org.junit.platform</groupId><artifactId>junit-platform-launcher</artifactId><version>1.8.2</version><scope>provided</scope></dependency>
  </dependencies>
  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-compiler-plugin</artifactId>
        <version>3.14.0</version>
        <configuration>
          <compilerArgs><arg>-Xlint:all,-processing,-classfile</arg></compilerArgs>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
