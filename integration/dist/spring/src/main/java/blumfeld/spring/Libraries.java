package blumfeld.spring;

import java.io.IOException;
import java.io.InputStream;
import java.util.regex.Pattern;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.kafka.test.context.EmbeddedKafka;

/** Inspects the versions of Spring Kafka and Kafka on the class path, without loading a broker class. */
final class Libraries {
  static final String PACKAGE = "org.springframework.kafka.test.";
  static final String SUPPORTED = "spring-kafka-test 2.8 to 4.2 (Spring Boot 2.7 to 4.2)";
  private static final Pattern TOO_OLD = Pattern.compile("(1|2\\.[0-7])\\..*");
  private static final ClassLoader LOADER = Libraries.class.getClassLoader();

  private Libraries() {}

  static boolean has(String className) {
    return LOADER.getResource(resource(className)) != null;
  }

  static byte[] read(String className) throws IOException {
    try (InputStream in = LOADER.getResourceAsStream(resource(className))) {
      if (in == null) throw new IOException(className + " is not on the class path");
      return in.readAllBytes();
    }
  }

  private static String resource(String className) {
    return className.replace('.', '/') + ".class";
  }

  static Class<?> load(String className) throws ClassNotFoundException {
    return Class.forName(className, false, LOADER);
  }

  /** Returns the version in the manifest of spring-kafka-test. A repackaged jar may have none. */
  static String springKafkaVersion() {
    String version = EmbeddedKafka.class.getPackage().getImplementationVersion();
    return version == null ? "an unknown version" : version;
  }

  static boolean springKafkaIsTooOld() {
    return TOO_OLD.matcher(springKafkaVersion()).matches();
  }

  /** Returns the system property that gets the broker address by default, or null before Spring Kafka 3.0.10. */
  static String defaultAddressProperty() {
    String name = (String) AnnotationUtils.getDefaultValue(EmbeddedKafka.class, "bootstrapServersProperty");
    return name == null || name.isEmpty() ? null : name;
  }

  /** Kafka 4 removed the ZooKeeper-based server. Version numbers would not work, because Confluent's builds have their own. */
  static boolean kafkaIsBefore4() {
    return has("kafka.server.KafkaServer");
  }
}
