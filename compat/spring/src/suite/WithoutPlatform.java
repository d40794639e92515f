package suite;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.springframework.context.annotation.Configuration;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.context.EmbeddedKafka;
import org.springframework.test.context.ContextConfiguration;
import org.springframework.test.context.TestContextManager;

/** Does what Spring's runners for JUnit 4 and TestNG do. With the argument `late`, Spring's broker class is loaded before. */
@ContextConfiguration(classes = WithoutPlatform.Empty.class)
@EmbeddedKafka
public class WithoutPlatform {
  @Configuration
  static class Empty {}

  @ContextConfiguration(classes = Empty.class)
  static class NeedsNoBroker {}

  public static void main(String[] arguments) throws Exception {
    if (arguments[0].equals("late")) {
      Class<?> broker = EmbeddedKafkaBroker.class;
      if (broker.isInterface()) Class.forName("org.springframework.kafka.test.EmbeddedKafkaKraftBroker");
      assertThat(new TestContextManager(NeedsNoBroker.class).getTestContext().getApplicationContext().getBeansOfType(Empty.class)).hasSize(1);
      assertThatThrownBy(() -> new TestContextManager(WithoutPlatform.class)).hasMessageContainingAll("Blumfeld cannot replace", "too early");
    } else {
      Witness.check(new TestContextManager(WithoutPlatform.class).getTestContext().getApplicationContext().getBean(EmbeddedKafkaBroker.class).getBrokersAsString());
    }
    System.out.println("PASS WithoutPlatform." + arguments[0]);
    System.exit(0);
  }
}
