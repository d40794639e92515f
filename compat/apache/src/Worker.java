package blumfeld.apache;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import org.junit.platform.commons.support.HierarchyTraversalMode;
import org.junit.platform.commons.support.ReflectionSupport;
import org.junit.platform.engine.DiscoverySelector;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.Launcher;
import org.junit.platform.launcher.LauncherDiscoveryRequest;
import org.junit.platform.launcher.TagFilter;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.TestPlan;
import org.junit.platform.launcher.core.LauncherConfig;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/**
 * Runs tests for the suite's Go program. Each line of the input is a class and some of its methods. The output has a line "WORD\tTEST\tMESSAGE"
 * for each event, and ends a class with the word "done", or with "spoiled" if it has left clients or nodes behind. A line
 * "class\tWORD\tMESSAGE" says that the set-up or the tear-down of the class has not succeeded. All logs go to stderr.
 */
public final class Worker implements TestExecutionListener {
    static final PrintStream LOG = System.err;
    private static final PrintStream OUT = System.out;
    /** Without the patched classes, the tests start Apache Kafka, and nothing counts its nodes. */
    private static final boolean PATCHED = System.getProperty("blumfeld.binary") != null;
    /** The name of the class whose tests are running. */
    static volatile String testClass = "";

    private TestPlan plan;
    private long callsAtStart;
    /** A test that fails during setup can leave its nodes running. Later unit tests must not count as sharing that cluster. */
    private boolean mayHaveLeaked;

    public static void main(String[] args) throws IOException, ClassNotFoundException {
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        System.setIn(java.io.InputStream.nullInputStream());
        System.setOut(LOG);
        KeyPool.install();
        Launcher launcher = launcher();
        for (String line; (line = in.readLine()) != null; ) {
            List<String> words = List.of(line.split(" "));
            Class<?> type = Class.forName(words.get(0), false, Worker.class.getClassLoader());
            testClass = type.getName();
            List<DiscoverySelector> methods = new ArrayList<>();
            for (Method method : ReflectionSupport.findMethods(type, m -> words.contains(m.getName()), HierarchyTraversalMode.TOP_DOWN)) {
                methods.add(DiscoverySelectors.selectMethod(type, method));
            }
            launcher.execute(request(methods), new Worker());
            boolean clients = Thread.getAllStackTraces().keySet().stream().anyMatch(t -> t.getName().matches("(?i).*(kafka|consumer|stream).*"));
            print(clients || Servers.tidy() ? "spoiled" : "done", "", "");
        }
        Runtime.getRuntime().halt(0);
    }

    static Launcher launcher() {
        return LauncherFactory.create(LauncherConfig.builder().enablePostDiscoveryFilterAutoRegistration(false).build());
    }

    /** Kafka's own build also leaves out the tests that it has marked as flaky. */
    static LauncherDiscoveryRequest request(List<? extends DiscoverySelector> selectors) {
        return LauncherDiscoveryRequestBuilder.request().selectors(selectors).filters(TagFilter.excludeTags("flaky")).build();
    }

    @Override
    public void testPlanExecutionStarted(TestPlan plan) {
        this.plan = plan;
    }

    @Override
    public void executionStarted(TestIdentifier id) {
        if (id.isTest()) {
            boolean sharesCluster = Servers.tidy() && !mayHaveLeaked;
            callsAtStart = sharesCluster ? -1 : Servers.calls();
            print("start", name(id), "");
        }
    }

    @Override
    public void executionSkipped(TestIdentifier id, String reason) {
        forMethods(id, "disabled", reason);
    }

    @Override
    public void executionFinished(TestIdentifier id, TestExecutionResult result) {
        String message = result.getThrowable().map(Worker::describe).orElse("");
        result.getThrowable().ifPresent(e -> e.printStackTrace(LOG));
        String word = switch (result.getStatus()) {
            case FAILED -> "fail";
            case ABORTED -> "disabled";
            case SUCCESSFUL -> PATCHED && callsAtStart == Servers.calls() ? "unit" : Features.verdict();
        };
        mayHaveLeaked |= word.equals("fail") && callsAtStart >= 0;
        String crash = Servers.CRASH.getAndSet(null);
        if (crash != null) {
            word = "broken";
            message = crash;
        } else if (!id.isTest() && result.getThrowable().isEmpty()) {
            return;
        }
        message = (message + " " + Features.differences()).strip();
        if (isMethod(id)) {
            print(word, name(id), message);
        } else {
            print("class", word, message);
        }
    }

    private void forMethods(TestIdentifier id, String word, String message) {
        if (isMethod(id)) {
            print(word, name(id), message);
        } else {
            plan.getChildren(id).forEach(child -> forMethods(child, word, message));
        }
    }

    private static boolean isMethod(TestIdentifier id) {
        return id.getSource().orElse(null) instanceof MethodSource;
    }

    /** Returns "method", or "method[2]" for the second set of parameters. */
    private static String name(TestIdentifier id) {
        return ((MethodSource) id.getSource().orElseThrow()).getMethodName() + id.getUniqueIdObject().getSegments().stream()
            .filter(s -> s.getValue().startsWith("#")).map(s -> "[" + s.getValue().substring(1) + "]").collect(Collectors.joining());
    }

    private static String describe(Throwable failure) {
        Throwable cause = failure;
        while (cause.getCause() != null && !(cause instanceof View.NeedsObject)) {
            cause = cause.getCause();
        }
        return cause instanceof View.NeedsObject ? cause.getMessage() : cause == failure ? failure.toString() : failure + ", because of " + cause;
    }

    private static void print(String word, String test, String message) {
        String line = message.replaceAll("\\s+", " ");
        OUT.println(word + "\t" + test + "\t" + line.substring(0, Math.min(line.length(), 1000)));
        OUT.flush();
    }
}
