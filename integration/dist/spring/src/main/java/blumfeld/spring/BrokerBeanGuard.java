package blumfeld.spring;

import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.MergedContextConfiguration;

/** Fails a context that creates a Kafka broker as a bean. It checks instances, because a bean method can declare any supertype. */
final class BrokerBeanGuard implements ContextCustomizer, BeanPostProcessor {
  private final String problem;

  BrokerBeanGuard(String problem) {
    this.problem = problem;
  }

  @Override
  public void customizeContext(ConfigurableApplicationContext context, MergedContextConfiguration configuration) {
    context.getBeanFactory().addBeanPostProcessor(this);
  }

  @Override
  public Object postProcessBeforeInitialization(Object bean, String name) {
    if (StandIns.isUnreplacedBroker(bean)) throw new IllegalStateException(problem);
    return bean;
  }

  /** The product of a FactoryBean gets only this callback. */
  @Override
  public Object postProcessAfterInitialization(Object bean, String name) {
    return postProcessBeforeInitialization(bean, name);
  }

  /** Customizers are part of the key of Spring's context cache. */
  @Override
  public boolean equals(Object other) {
    return other instanceof BrokerBeanGuard;
  }

  @Override
  public int hashCode() {
    return BrokerBeanGuard.class.hashCode();
  }
}
