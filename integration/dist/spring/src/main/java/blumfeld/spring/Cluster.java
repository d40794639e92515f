package blumfeld.spring;

import blumfeld.kafkatest.KafkaBroker;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.springframework.kafka.test.core.BrokerAddress;

/** The processes of a {@link Plan}. Each ends when its standard input closes, so also if this JVM is killed. */
final class Cluster {
  private static final Log LOG = LogFactory.getLog(Cluster.class);
  private static final int ATTEMPTS = 3;
  private static final int PATIENCE_SECONDS = 120;
  private static final String JAAS_FILE = "java.security.auth.login.config";

  private final Plan plan;
  private final List<Path> files = new ArrayList<>();
  private final List<Process> processes = new ArrayList<>();
  private final List<Thread> readers = new ArrayList<>();
  private final AtomicInteger starting;
  private final CompletableFuture<Void> ready = new CompletableFuture<>();

  private Cluster(Plan plan) {
    this.plan = plan;
    starting = new AtomicInteger(plan.nodes.size());
  }

  /** Another program can take a free port before the node opens it. Then the next plan has other ports. */
  static Cluster start(Supplier<Plan> plans) {
    for (int attempt = 1; ; attempt++) {
      Cluster cluster = new Cluster(plans.get());
      try {
        cluster.run();
        cluster.plan.warnings.forEach(LOG::warn);
        LOG.info("Blumfeld serves as the embedded Kafka on " + cluster.addresses());
        return cluster;
      } catch (IOException | ExecutionException | TimeoutException | InterruptedException e) {
        if (e instanceof InterruptedException) Thread.currentThread().interrupt();
        cluster.stop();
        String why = e instanceof ExecutionException ? e.getCause().getMessage() : e.toString();
        if (attempt == ATTEMPTS || !Advice.isPortConflict(why)) throw new IllegalStateException(Advice.didNotStart(why), e);
      } finally {
        cluster.files.forEach(file -> file.toFile().delete());
      }
    }
  }

  List<BrokerAddress> addresses() { return plan.addresses; }

  private void run() throws IOException, ExecutionException, TimeoutException, InterruptedException {
    for (Map<String, String> node : plan.nodes) {
      // Like Kafka, the broker ignores unknown keys in a file. It refuses them in flags.
      Path file = Files.createTempFile("blumfeld-", ".properties");
      files.add(file);
      Properties properties = new Properties();
      properties.putAll(node);
      try (OutputStream out = Files.newOutputStream(file)) {
        properties.store(out, null);
      }
      launch(file);
    }
    ready.get(PATIENCE_SECONDS, TimeUnit.SECONDS);
  }

  private void launch(Path file) throws IOException {
    List<String> flags = new ArrayList<>(plan.flags);
    flags.add("--config=" + file);
    ProcessBuilder builder = KafkaBroker.command(flags.toArray(String[]::new)).redirectErrorStream(true);
    builder.environment().remove("KAFKA_OPTS"); // Kafka in this JVM would not see it
    String logins = System.getProperty(JAAS_FILE);
    if (logins != null) builder.environment().put("KAFKA_OPTS", "-D" + JAAS_FILE + "=\"" + logins + "\"");
    Process process = builder.start();
    processes.add(process);
    Thread reader = new Thread(() -> read(process), "blumfeld-" + process.pid());
    reader.setDaemon(true);
    reader.start();
    readers.add(reader);
  }

  /** Waits for the greeting of a node, and copies its messages to the test's log. */
  private void read(Process process) {
    StringBuilder early = new StringBuilder();
    try (BufferedReader lines = new BufferedReader(new InputStreamReader(process.getInputStream(), StandardCharsets.UTF_8))) {
      for (String line; (line = lines.readLine()) != null; ) {
        if (!ready.isDone()) early.append('\n').append(line);
        if (line.startsWith("Blumfeld serves on ")) {
          if (starting.decrementAndGet() == 0) ready.complete(null);
        } else if (line.startsWith("Console: ")) {
          LOG.info(line);
        } else {
          LOG.warn(Advice.forSpring(line));
        }
      }
    } catch (IOException e) {
      early.append('\n').append(e);
    }
    ready.completeExceptionally(new IOException(early.length() == 0 ? "the process exited without output" : Advice.forSpring(early.toString().strip())));
  }

  /** Returns when the ports are free and the data is gone. */
  void stop() {
    boolean interrupted = Thread.interrupted();
    for (Process process : processes) {
      try {
        process.getOutputStream().close();
      } catch (IOException e) {
        process.destroy();
      }
    }
    try {
      for (Process process : processes) {
        if (!process.waitFor(PATIENCE_SECONDS, TimeUnit.SECONDS)) process.destroyForcibly().waitFor();
      }
      for (Thread reader : readers) reader.join();
    } catch (InterruptedException e) {
      interrupted = true;
    }
    if (interrupted) Thread.currentThread().interrupt();
  }
}
