package blumfeld.spring;

/** Error messages, with remedies that a Spring test can apply. */
final class Advice {
  static final String SWITCH = "blumfeld.spring.enabled";
  private static final String USE_KAFKA = "To test with Kafka instead, set the system property " + SWITCH + "=false in the test JVM";

  private Advice() {}

  static String cannotReplace(String why) {
    return "Blumfeld cannot replace the embedded Kafka: " + why + ". " + USE_KAFKA;
  }

  static String unsupportedVersion(String found) {
    return cannotReplace("it supports " + Libraries.SUPPORTED + ", but found " + found);
  }

  static String loadedTooEarly(String className) {
    return cannotReplace("the class " + className + " was loaded too early. Run the tests on the JUnit Platform, which also has engines for JUnit 4 and TestNG");
  }

  static String unsupportedMethod(String name) {
    return "Blumfeld replaced the embedded Kafka and does not support " + name + "(). " + USE_KAFKA;
  }

  static String didNotStart(String output) {
    String remedy = isPortConflict(output)
        ? "Remove the fixed port from ports and brokerProperties, and read the address from ${spring.embedded.kafka.brokers}. "
            + "If a cached test context holds the port, add @DirtiesContext to its test class"
        : "Check the brokerProperties of the test. " + USE_KAFKA;
    return "Blumfeld did not start as the embedded Kafka: " + output + ". " + remedy;
  }

  static boolean isPortConflict(String output) {
    return output.contains("another process uses");
  }

  /** The broker's messages assume a command line, which a test does not control. */
  static String forSpring(String output) {
    return output.replaceAll(" \\([^()]* --[a-z][^()]*\\)", "").replaceAll("KAFKA_OPTS=-D([\\w.]+)=FILE", "the system property $1");
  }
}
