package blumfeld.spring;

import java.io.IOException;
import java.lang.invoke.MethodHandles;
import java.util.List;
import java.util.Optional;
import org.apache.commons.logging.LogFactory;
import org.springframework.asm.ClassReader;
import org.springframework.asm.Opcodes;

/**
 * Makes Spring's broker classes subclasses of {@link EmbeddedBlumfeld}.
 *
 * <p>Spring has no hook to choose a broker: its test context, its JUnit condition and its global listener all call a constructor. So our hooks
 * define these classes before anything loads them. Unlike a class of the same name in our jar, this works in any order of the class path,
 * and the JVM tells us if we are too late.
 */
final class StandIns {
  private static final String BROKER = Libraries.PACKAGE + "EmbeddedKafkaBroker"; // a class until Spring Kafka 3.0, then an interface
  private static final String KRAFT_BROKER = Libraries.PACKAGE + "EmbeddedKafkaKraftBroker";
  private static final String ZOOKEEPER_BROKER = Libraries.PACKAGE + "EmbeddedKafkaZKBroker"; // removed in Spring Kafka 4
  private static final String FACTORY = Libraries.PACKAGE + "EmbeddedKafkaBrokerFactory";
  // In Kafka 3 and 4. KafkaClusterTestKit$Builder is unsuitable, because the static initializer of Spring Kafka 3.3 loads it.
  private static final List<String> TEST_KIT_NODES = List.of("kafka.testkit.TestKitNodes", "org.apache.kafka.common.test.TestKitNodes");

  private static boolean attempted;
  private static String problem;

  private StandIns() {}

  /** Returns the reason if Blumfeld cannot be the broker. An exception would also stop the tests that need no broker. */
  static synchronized Optional<String> install() {
    boolean disabled = "false".equalsIgnoreCase(System.getProperty(Advice.SWITCH));
    // A parent project can give the dependency to modules without Spring Kafka.
    if (disabled || !Libraries.has(BROKER)) return Optional.empty();
    if (!attempted) {
      attempted = true;
      problem = attempt();
      if (problem != null) LogFactory.getLog(StandIns.class).warn(problem);
    }
    return Optional.ofNullable(problem);
  }

  static boolean isUnreplacedBroker(Object bean) {
    if (bean instanceof EmbeddedBlumfeld) return false;
    for (Class<?> type = bean.getClass(); type != null; type = type.getSuperclass()) {
      if (List.of(BROKER, KRAFT_BROKER, ZOOKEEPER_BROKER).contains(type.getName())) return true;
    }
    return false;
  }

  private static String attempt() {
    try {
      boolean isInterface = (new ClassReader(Libraries.read(BROKER)).getAccess() & Opcodes.ACC_INTERFACE) != 0;
      return isInterface ? replaceImplementations() : replaceBrokerClass();
    } catch (IOException | ReflectiveOperationException | LinkageError | RuntimeException e) {
      return Advice.cannotReplace(e.toString());
    }
  }

  private static String replaceImplementations() throws IOException, ReflectiveOperationException {
    Class<?> neighbor = Libraries.load(BROKER);
    if (!Libraries.has(KRAFT_BROKER)) return refuse(FACTORY, neighbor);
    String kraftFailure = replace(KRAFT_BROKER, neighbor);
    String zooKeeperFailure = Libraries.has(ZOOKEEPER_BROKER) ? replace(ZOOKEEPER_BROKER, neighbor) : null;
    return kraftFailure != null ? kraftFailure : zooKeeperFailure;
  }

  private static String replaceBrokerClass() throws IOException, ReflectiveOperationException {
    // The broker is the only top-level class in its package. Loading one of its inner classes does not load it.
    Class<?> neighbor = Libraries.load(BROKER + "$1");
    return Libraries.springKafkaIsTooOld() ? refuse(BROKER, neighbor) : replace(BROKER, neighbor);
  }

  /** Returns null after a success. */
  private static String replace(String name, Class<?> neighbor) {
    String failure;
    try {
      define(StandInWriter.forwarding(Libraries.read(name)), neighbor);
      if (Libraries.load(name).getSuperclass() == EmbeddedBlumfeld.class) return null;
      failure = Advice.loadedTooEarly(name.substring(Libraries.PACKAGE.length()));
    } catch (IOException | ReflectiveOperationException | LinkageError | RuntimeException e) {
      failure = Advice.cannotReplace(e.toString());
    }
    preventStartup(name, failure);
    return failure;
  }

  /** An unreplaced broker loads these nested classes only when it starts, so they can usually still be made to throw an exception. */
  private static void preventStartup(String broker, String message) {
    boolean kraft = broker.equals(KRAFT_BROKER);
    for (String outer : kraft ? TEST_KIT_NODES : List.of(broker)) {
      String nested = outer + (kraft ? "$Builder" : "$EmbeddedZookeeper");
      try {
        if (Libraries.has(nested)) define(StandInWriter.refusing(Libraries.read(nested), message), Libraries.load(outer));
      } catch (IOException | ReflectiveOperationException | LinkageError | RuntimeException e) {
        LogFactory.getLog(StandIns.class).warn("Blumfeld cannot prevent " + broker + " from starting Kafka", e);
      }
    }
  }

  /** Makes the class that creates brokers throw an exception, so that no test runs on Kafka unnoticed. Returns its message. */
  private static String refuse(String name, Class<?> neighbor) throws IOException, IllegalAccessException {
    String message = Advice.unsupportedVersion(Libraries.springKafkaVersion());
    if (Libraries.has(name)) define(StandInWriter.refusing(Libraries.read(name), message), neighbor);
    return message;
  }

  /** Defines a class in the package of its neighbor, unless it is already loaded. */
  private static void define(byte[] standIn, Class<?> neighbor) throws IllegalAccessException {
    try {
      MethodHandles.privateLookupIn(neighbor, MethodHandles.lookup()).defineClass(standIn);
    } catch (LinkageError e) {
      if (e.getClass() != LinkageError.class) throw e; // only a duplicate has no subclass
    }
  }
}
