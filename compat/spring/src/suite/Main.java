package suite;

import java.time.Duration;
import java.util.Map;
import org.awaitility.Awaitility;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.TagFilter;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/** Runs the test classes of its arguments on the JUnit Platform, and prints PASS and FAIL lines. -Dwithout=TAG leaves tests out. */
public final class Main implements TestExecutionListener {
  private static final Map<String, String> GLOBAL = Map.of(
      "spring.kafka.global.embedded.enabled", "true", "spring.kafka.embedded.topics", "north,south", "spring.kafka.embedded.partitions", "3",
      "spring.embedded.kafka.brokers.property", "global.brokers");

  public static void main(String[] classes) {
    Awaitility.setDefaultTimeout(Duration.ofMinutes(2));
    Awaitility.setDefaultPollInterval(Duration.ofMillis(20));
    for (String name : classes) {
      LauncherFactory.create().execute(LauncherDiscoveryRequestBuilder.request().selectors(DiscoverySelectors.selectClass(name))
          .filters(TagFilter.excludeTags(System.getProperty("without", "nothing")))
          .configurationParameters(name.endsWith("GlobalTest") ? GLOBAL : Map.of()).build(), new Main());
    }
    System.exit(0); // like Maven and Gradle
  }

  @Override
  public void executionSkipped(TestIdentifier test, String reason) {
    System.out.println("FAIL " + name(test) + ": skipped: " + reason);
  }

  @Override
  public void executionFinished(TestIdentifier test, TestExecutionResult result) {
    if (result.getStatus() != TestExecutionResult.Status.SUCCESSFUL) {
      StringBuilder why = new StringBuilder();
      for (Throwable e = result.getThrowable().orElse(null); e != null; e = e.getCause()) why.append(": ").append(e);
      System.out.println("FAIL " + name(test) + why.toString().replaceAll("\\s+", " "));
      result.getThrowable().ifPresent(Throwable::printStackTrace);
    } else if (test.isTest()) {
      System.out.println("PASS " + name(test));
    }
  }

  private static String name(TestIdentifier test) {
    return test.getSource().filter(MethodSource.class::isInstance).map(MethodSource.class::cast)
        .map(method -> method.getJavaClass().getSimpleName() + "." + method.getMethodName()).orElse(test.getDisplayName());
  }
}
