package blumfeld.kafkatest;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Scanner;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.regex.Pattern;
import java.util.zip.CRC32;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * A real Kafka broker for JUnit tests. The jar contains the broker, so a test needs no container.
 *
 * <pre>{@code
 * @RegisterExtension
 * static final KafkaBroker broker = new KafkaBroker("orders:6");
 * }</pre>
 *
 * <p>If the field is static, all tests of the class use the same broker. Otherwise each test has its own broker.
 */
public final class KafkaBroker implements BeforeAllCallback, BeforeEachCallback, AfterEachCallback, AfterAllCallback {
  private final List<String> flags = new ArrayList<>(List.of("--temporary"));
  private final Map<String, String> passwords = new LinkedHashMap<>(); // by user
  private final List<String> acls = new ArrayList<>();
  private final List<Fault> faults = new CopyOnWriteArrayList<>(); // of the present test
  private Path clientFolder;
  private Process process;
  private String address;
  private String owner; // id of the test or class that started the process

  /** Each topic uses the syntax of the --topic flag, for example "orders:6" or "prices:3,cleanup.policy=compact". */
  public KafkaBroker(String... topics) {
    for (String topic : topics) flags.add("--topic=" + topic);
  }

  /** Sets a broker property, for example auto.create.topics.enable. */
  public KafkaBroker with(String property, Object value) {
    flags.add("--override=" + property + "=" + value);
    return this;
  }

  /** Creates the topics, seed records and other resources of a cluster file at startup and after each reset, like --init. */
  public KafkaBroker init(Path clusterFile) {
    flags.add("--init=" + clusterFile);
    return this;
  }

  /** Starts the broker with --secure, which enforces TLS, SCRAM and ACLs. The admin user is a super user. */
  public KafkaBroker secure() {
    flags.add("--secure");
    return this;
  }

  /** Creates a user, and implies {@link #secure}. */
  public KafkaBroker user(String name, String password) {
    passwords.put(name, password);
    return secure();
  }

  /** Creates ACLs from the arguments of {@code blumfeld acl add}, for example "shop producer topic:orders", and implies {@link #secure}. */
  public KafkaBroker acl(String words) {
    acls.add(words);
    return secure();
  }

  /** Returns client properties for connecting to a secure broker as admin or as a user created with {@link #user}. */
  public Properties clientProperties(String user) {
    if (user.equals("admin")) return adminProperties();
    if (!passwords.containsKey(user)) throw new IllegalArgumentException("unknown user " + user);
    return clientProperties(user, passwords.get(user));
  }

  /** Returns client properties for connecting to a secure broker as any user, such as one from the {@link #init} file. */
  public Properties clientProperties(String user, String password) {
    Properties properties = adminProperties();
    properties.put("sasl.jaas.config",
        "org.apache.kafka.common.security.scram.ScramLoginModule required username=" + quote(user) + " password=" + quote(password) + ";");
    return properties;
  }

  private Properties adminProperties() {
    Properties properties = new Properties();
    try (InputStream file = Files.newInputStream(clientFolder.resolve("client.properties"))) {
      properties.load(file);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return properties;
  }

  private static String quote(String text) {
    return '"' + text.replace("\\", "\\\\").replace("\"", "\\\"") + '"';
  }

  /** Returns a command that runs the bundled {@code blumfeld} binary, for example {@code command("doctor", "-b", address)}. */
  public static ProcessBuilder command(String... words) {
    return Binary.with(List.of(words));
  }

  /** Returns the bootstrap address as host:port. */
  public String address() {
    return address;
  }

  /** Returns the URL to use as schema.registry.url. A secure broker uses HTTPS. */
  public String registryUrl() {
    return (flags.contains("--secure") ? "https://" : "http://") + address;
  }

  /**
   * Adds a fault rule in the syntax of {@code blumfeld fault add}, for example "redeliver --group billing". Quotes work as in a shell.
   * The rule is removed after the current test, which fails if the rule was never applied.
   */
  public Fault fault(String rule) {
    List<String> words = new ArrayList<>(List.of("fault", "add", "--json", ""));
    Pattern.compile("(?s)'[^']*'|\"(?:\\\\.|[^\"\\\\])*\"|\\\\.|\\s+|.").matcher(rule.trim()).results().forEach(piece -> {
      words.add(piece.group().isBlank() ? "" : words.remove(words.size() - 1) + unquote(piece.group()));
    });
    Fault fault = new Fault(number("id", control(words.toArray(String[]::new))), rule);
    faults.add(fault);
    return fault;
  }

  private static String unquote(String piece) {
    if (piece.matches("['\"\\\\]")) throw new IllegalArgumentException("fault rule has an unterminated " + piece);
    if (piece.startsWith("'")) return piece.substring(1, piece.length() - 1);
    if (piece.startsWith("\"")) return piece.substring(1, piece.length() - 1).replaceAll("\\\\([\"\\\\])", "$1");
    return piece.startsWith("\\") ? piece.substring(1) : piece;
  }

  /** Restores the broker to its state just after startup, like {@code blumfeld reset}. */
  public void reset() {
    faults.forEach(Fault::remove);
    control("reset");
  }

  /** A handle to a fault rule. */
  public final class Fault {
    private final String id;
    private final String rule;
    private String problem; // null until the rule is removed

    private Fault(String id, String rule) {
      this.id = id;
      this.rule = rule;
    }

    /** Blocks until the rule has been applied, or throws an exception after 30 seconds. */
    public void await() {
      control("fault", "wait", id, "--timeout=30s");
    }

    /** Removes the rule before the test completes. The test still fails if the rule was never applied. */
    public synchronized void remove() {
      if (problem != null) return;
      try {
        problem = number("applied", control("fault", "clear", id, "--json")).equals("0") ? "was never applied" : "";
      } catch (UncheckedIOException e) {
        problem = "cannot be checked: " + e.getMessage();
      }
    }
  }

  /** Returns a field of JSON. Inside a text, its quotes would have backslashes. */
  private static String number(String field, String json) {
    return Pattern.compile('"' + field + "\":\\s*(\\d+)").matcher(json).results().findFirst().orElseThrow().group(1);
  }

  private String control(String... words) {
    try {
      return run("", words);
    } catch (IOException e) {
      throw new UncheckedIOException(e.getMessage(), e);
    }
  }

  @Override public void beforeAll(ExtensionContext context) throws IOException { start(context); }
  @Override public void beforeEach(ExtensionContext context) throws IOException { start(context); }
  @Override public void afterEach(ExtensionContext context) throws Exception { stop(context); }
  @Override public void afterAll(ExtensionContext context) throws Exception { stop(context); }

  private void start(ExtensionContext context) throws IOException {
    if (owner != null) return; // the broker runs for the whole class
    // The broker ends when its standard input closes. The system also closes the pipe if this JVM is killed.
    process = Binary.with(flags).redirectError(ProcessBuilder.Redirect.INHERIT).start();
    owner = context.getUniqueId();
    Scanner output = new Scanner(process.getInputStream(), StandardCharsets.UTF_8);
    if (output.findWithinHorizon("Blumfeld serves on (\\S+) in \\S+ data in (.*?); try", 0) == null) {
      throw new IOException("the broker did not start; see its standard error for details");
    }
    address = output.match().group(1);
    clientFolder = Path.of(output.match().group(2), "client");
    for (Map.Entry<String, String> user : passwords.entrySet()) run(user.getValue(), "user", "create", user.getKey());
    for (String acl : acls) run("", ("acl add " + acl.trim()).split("\\s+"));
    try {
      if (flags.contains("--secure")) run("", "reset", "keep-users");
    } catch (IOException e) {
      // A broker that refuses this also refuses a reset.
    }
  }

  /** Runs a command, as the user admin if the broker is secure, and returns its output. */
  private String run(String input, String... words) throws IOException {
    List<String> command = new ArrayList<>(List.of(words));
    command.addAll(List.of("-b", address));
    if (flags.contains("--secure")) command.add("--command-config=" + clientFolder.resolve("client.properties"));
    ProcessBuilder builder = Binary.with(command).redirectErrorStream(true);
    builder.environment().keySet().removeIf(name -> name.startsWith("BLUMFELD_")); // they describe another cluster
    Process child = builder.start();
    try (OutputStream in = child.getOutputStream()) {
      in.write(input.getBytes(StandardCharsets.UTF_8));
    }
    String output = new String(child.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    if (child.onExit().join().exitValue() != 0) throw new IOException(output);
    return output;
  }

  private void stop(ExtensionContext context) throws Exception {
    List<String> problems = new ArrayList<>();
    for (Fault fault : faults) {
      faults.remove(fault);
      fault.remove();
      if (!fault.problem.isEmpty()) problems.add("fault " + quote(fault.rule) + " " + fault.problem);
    }
    if (context.getUniqueId().equals(owner)) {
      owner = null;
      process.getOutputStream().close();
      process.waitFor();
    }
    if (!problems.isEmpty() && context.getExecutionException().isEmpty()) throw new AssertionError(String.join("; ", problems));
  }

  /** The program of the broker. The first broker copies it out of the jar. */
  private static final class Binary {
    private static final boolean WINDOWS = System.getProperty("os.name").startsWith("Windows");
    private static final Path PATH = WINDOWS ? keep() : copy();
    private static Process cleaner; // keeps the pipe to the shell open

    static ProcessBuilder with(List<String> words) {
      // A program on Windows gets one line, and splits it again. Java escapes the quotes in a word only with this property.
      boolean escape = WINDOWS && !"false".equalsIgnoreCase(System.getProperty("jdk.lang.Process.allowAmbiguousCommands"));
      List<String> command = new ArrayList<>(List.of(PATH.toString()));
      for (String word : words) command.add(escape ? word.replaceAll("(\\\\*)\"", "$1$1\\\\\"") : word);
      return new ProcessBuilder(command);
    }

    /** Windows cannot delete a program that runs, and scans each new one for viruses. So all JVMs of a user share a copy, which stays. */
    private static Path keep() {
      // Windows on ARM emulates x86.
      try (InputStream binary = KafkaBroker.class.getResourceAsStream("blumfeld-windows-amd64.exe")) {
        if (binary == null) throw new IOException("this jar was built without the Windows binary");
        byte[] program = binary.readAllBytes();
        CRC32 sum = new CRC32();
        sum.update(program);
        String local = System.getenv("LOCALAPPDATA");
        Path folder = Files.createDirectories(Path.of(local != null ? local : System.getProperty("user.home"), "blumfeld-kafkatest"));
        Path path = folder.resolve(String.format("blumfeld-%08x.exe", sum.getValue()));
        if (holds(path, program)) return path;
        Path part = Files.createTempFile(folder, "blumfeld-", ".part");
        try {
          Files.move(Files.write(part, program), path, StandardCopyOption.ATOMIC_MOVE);
        } catch (IOException e) {
          Files.delete(part);
          if (!holds(path, program)) throw e; // otherwise another JVM was faster, and runs its copy
        }
        return path;
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }

    private static boolean holds(Path path, byte[] program) throws IOException {
      return Files.exists(path) && Arrays.equals(Files.readAllBytes(path), program);
    }

    private static Path copy() {
      String os = System.getProperty("os.name").startsWith("Mac") ? "darwin" : "linux";
      String arch = System.getProperty("os.arch").equals("aarch64") ? "arm64" : "amd64";
      try (InputStream binary = KafkaBroker.class.getResourceAsStream("blumfeld-" + os + "-" + arch)) {
        if (binary == null) throw new IOException("this jar has no binary for " + os + "/" + arch + ": run make install-jars on this machine, or use the jar from make dist");
        Path path = Files.createTempFile("blumfeld-", "");
        // The standard input of this shell closes when the JVM ends, even if the JVM is killed. Then the shell deletes the copy.
        cleaner = new ProcessBuilder("sh", "-c", "trap '' HUP INT TERM; cat; rm \"$0\"", path.toString()).start();
        Files.copy(binary, path, StandardCopyOption.REPLACE_EXISTING);
        path.toFile().setExecutable(true);
        return path;
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }
}
