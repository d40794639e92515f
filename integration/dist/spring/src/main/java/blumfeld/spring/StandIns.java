package blumfeld.spring;

import java.io.IOException;
import java.lang.invoke.MethodHandles;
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
    String failure = replace(KRAFT_BROKER, neighbor);
    if (failure != null || !Libraries.has(ZOOKEEPER_BROKER)) return failure;
    return replace(ZOOKEEPER_BROKER, neighbor);
  }

  private static String replaceBrokerClass() throws IOException, ReflectiveOperationException {
    // The broker is the only top-level class in its package. Loading one of its inner classes does not load it.
    Class<?> neighbor = Libraries.load(BROKER + "$1");
    return Libraries.springKafkaIsTooOld() ? refuse(BROKER, neighbor) : replace(BROKER, neighbor);
  }

  /** Returns null after a success. */
  private static String replace(String name, Class<?> neighbor) throws IOException, ReflectiveOperationException {
    define(StandInWriter.forwarding(Libraries.read(name)), neighbor);
    boolean replaced = Libraries.load(name).getSuperclass() == EmbeddedBlumfeld.class;
    return replaced ? null : Advice.loadedTooEarly(name.substring(Libraries.PACKAGE.length()));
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
