package blumfeld.spring;

import java.util.List;
import java.util.Optional;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.kafka.test.context.EmbeddedKafka;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.TestContextAnnotationUtils;

/** Spring's test context calls all factories before any customizer starts a broker. This serves runners without the JUnit Platform. */
public final class ContextHook implements ContextCustomizerFactory {
  @Override
  public ContextCustomizer createContextCustomizer(Class<?> test, List<ContextConfigurationAttributes> attributes) {
    Optional<String> problem = StandIns.install(); // not in the constructor: Spring skips a factory that it cannot link
    if (problem.isEmpty()) return null;
    if (hasEmbeddedKafka(test)) throw new IllegalStateException(problem.get());
    return new BrokerBeanGuard(problem.get());
  }

  /** Nested test classes inherit annotations since Spring 5.3, which added TestContextAnnotationUtils. */
  private static boolean hasEmbeddedKafka(Class<?> test) {
    if (!Libraries.has("org.springframework.test.context.TestContextAnnotationUtils")) return AnnotatedElementUtils.hasAnnotation(test, EmbeddedKafka.class);
    return TestContextAnnotationUtils.findMergedAnnotation(test, EmbeddedKafka.class) != null;
  }
}
