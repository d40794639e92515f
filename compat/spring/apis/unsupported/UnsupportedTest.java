package cases;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Configuration;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.context.EmbeddedKafka;
import org.springframework.test.context.ContextConfiguration;
import org.springframework.test.context.TestContextManager;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;

/** On an unsupported version, only tests that need a broker fail. */
@SpringJUnitConfig(UnsupportedTest.Empty.class)
class UnsupportedTest {
  @Configuration
  static class Empty {}

  @ContextConfiguration(classes = Empty.class)
  @EmbeddedKafka
  static class NeedsBroker {}

  @Test
  void contextWithoutBroker(@Autowired ApplicationContext context) {
    assertThat(context.getBeansOfType(Empty.class)).hasSize(1);
  }

  @Test
  void contextWithBroker() {
    assertRejected(() -> new TestContextManager(NeedsBroker.class).getTestContext().getApplicationContext());
  }

  @Test
  void constructor() {
    assertRejected(() -> new EmbeddedKafkaBroker(1));
  }

  private static void assertRejected(ThrowingCallable start) {
    assertThatIllegalStateException().isThrownBy(start).withMessageContainingAll("Spring Boot 2.7 to", "but found 2.7.", "blumfeld.spring.enabled");
  }
}
