<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>torc</groupId>
  <artifactId>client-programs</artifactId>
  <version>0</version>
  <dependencies>
    <dependency>
      <groupId>io.lettuce</groupId>
      <artifactId>lettuce-core</artifactId><version>6.1.10.RELEASE</version>
    </dependency>
  </dependencies>
</project>
