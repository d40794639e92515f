<?xml version="1.0" encoding="UTF-8"?>
<!-- Compiles the code of both jars in one run, so that the second finds the first without an installation. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>blumfeld</groupId>
  <artifactId>jars</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <modules><module>java</module><module>spring</module></modules>
</project>
