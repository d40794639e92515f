package blumfeld.spring;

import java.util.List;
import java.util.Optional;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.kafka.test.context.EmbeddedKafka;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;

/** Spring's test context calls all factories before any customizer starts a broker. This serves runners without the JUnit Platform. */
public final class ContextHook implements ContextCustomizerFactory {
  @Override
  public ContextCustomizer createContextCustomizer(Class<?> test, List<ContextConfigurationAttributes> attributes) {
    Optional<String> problem = StandIns.install(); // not in the constructor: Spring skips a factory that it cannot link
    if (problem.isPresent() && AnnotatedElementUtils.hasAnnotation(test, EmbeddedKafka.class)) throw new IllegalStateException(problem.get());
    return null;
  }
}
