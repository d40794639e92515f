package blumfeld.spring;

import org.junit.platform.launcher.TestExecutionListener;

/**
 * Serves launchers older than 1.8, which have no sessions and so never call {@link LauncherHook}. Maven uses one in Spring Boot 2.7 projects.
 * A launcher creates its listeners before it discovers tests.
 */
public final class ListenerHook implements TestExecutionListener {
  public ListenerHook() {
    StandIns.install();
  }
}
