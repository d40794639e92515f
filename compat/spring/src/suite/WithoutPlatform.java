package suite;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Nested;
import org.springframework.beans.factory.InitializingBean;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.context.EmbeddedKafka;
import org.springframework.test.context.ContextConfiguration;
import org.springframework.test.context.TestContextManager;
import org.springframework.util.ClassUtils;

/**
 * Does what Spring's runners for JUnit 4 and TestNG do. The argument says what is loaded before the hook runs: nothing (`early`), Spring's
 * broker class (`late`), or also the classes that start Kafka, as after a test with EmbeddedKafkaRule (`used`).
 */
@ContextConfiguration(classes = WithoutPlatform.Empty.class)
@EmbeddedKafka
public class WithoutPlatform {
  private static final String PACKAGE = "org.springframework.kafka.test.";
  private static final String KRAFT_BROKER = PACKAGE + "EmbeddedKafkaKraftBroker";
  private static final String ZOOKEEPER_BROKER = PACKAGE + "EmbeddedKafkaZKBroker";
  private static final String[] STARTUP_CLASSES = {
    PACKAGE + "EmbeddedKafkaBroker$EmbeddedZookeeper", "kafka.testkit.TestKitNodes$Builder", "org.apache.kafka.common.test.TestKitNodes$Builder",
  };

  private static String mode;

  @Configuration
  static class Empty {}

  @ContextConfiguration(classes = Empty.class)
  static class NeedsNoBroker {}

  @Nested
  class InheritsBroker {}

  @Configuration
  static class BrokerBean {
    @Bean
    InitializingBean broker() throws Exception {
      return newBroker();
    }
  }

  @ContextConfiguration(classes = BrokerBean.class)
  static class DefinesBroker {}

  public static void main(String[] arguments) throws Exception {
    mode = arguments[0];
    if (mode.equals("early")) {
      check("annotation", () -> Witness.check(context(WithoutPlatform.class).getBean(EmbeddedKafkaBroker.class).getBrokersAsString()));
      check("bean", () -> Witness.check(((EmbeddedKafkaBroker) context(DefinesBroker.class).getBean("broker")).getBrokersAsString()));
    } else {
      checkLoadedTooEarly();
    }
    System.exit(0);
  }

  private static void checkLoadedTooEarly() throws Exception {
    if (EmbeddedKafkaBroker.class.isInterface()) Class.forName(KRAFT_BROKER);
    if (mode.equals("used")) {
      for (String name : STARTUP_CLASSES) ClassUtils.isPresent(name, null); // loads the class if this version has it
    }
    check("noBroker", () -> assertThat(context(NeedsNoBroker.class).getBeansOfType(Empty.class)).hasSize(1));
    check("contextCache", () -> assertThat(context(NeedsNoBroker.class)).isSameAs(context(NeedsNoBroker.class)));
    check("annotation", () -> assertRejected(() -> new TestContextManager(WithoutPlatform.class)));
    check("nested", () -> assertRejected(() -> new TestContextManager(InheritsBroker.class)));
    check("bean", () -> assertRejected(() -> context(DefinesBroker.class)));
    if (mode.equals("late")) check("constructor", () -> assertRejected(() -> newBroker().afterPropertiesSet()));
    if (ClassUtils.isPresent(ZOOKEEPER_BROKER, null)) {
      check("zooKeeper", () -> {
        Object broker = Class.forName(ZOOKEEPER_BROKER).getConstructor(int.class).newInstance(1);
        ((InitializingBean) broker).afterPropertiesSet();
        Witness.check(((EmbeddedKafkaBroker) broker).getBrokersAsString());
      });
    }
  }

  /** Uses reflection because the broker class differs between versions. */
  private static InitializingBean newBroker() throws Exception {
    if (!EmbeddedKafkaBroker.class.isInterface()) return EmbeddedKafkaBroker.class.getConstructor(int.class).newInstance(1);
    return (InitializingBean) Class.forName(KRAFT_BROKER).getConstructor(int.class, int.class, String[].class).newInstance(1, 1, new String[0]);
  }

  private static ApplicationContext context(Class<?> test) {
    return new TestContextManager(test).getTestContext().getApplicationContext();
  }

  private static void assertRejected(ThrowingCallable start) {
    assertThatThrownBy(start).hasStackTraceContaining("Blumfeld cannot replace").hasStackTraceContaining("too early");
  }

  private static void check(String name, ThrowingCallable test) {
    try {
      test.call();
      System.out.println("PASS WithoutPlatform." + name);
    } catch (Throwable failure) {
      failure.printStackTrace();
      System.out.println("FAIL WithoutPlatform." + name + ": " + failure.toString().replace('\n', ' '));
    }
  }
}
