package blumfeld.apache;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.io.InputStream;
import java.lang.reflect.Modifier;
import java.util.List;
import java.util.TreeSet;
import java.util.jar.JarFile;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.Launcher;
import org.junit.platform.launcher.TestPlan;

/** Prints a line "CLASS METHOD" for each test method of a jar whose class can start a cluster. */
public final class Catalog {
    private static final List<String> STARTERS = List.of("common/test/ClusterInstance", "common/test/api/ClusterTest", "common/test/KafkaClusterTestKit",
        "utils/EmbeddedKafkaCluster", "kafka/server/QuorumTestHarness");

    public static void main(String[] args) throws Exception {
        Launcher launcher = Worker.launcher();
        TreeSet<String> lines = new TreeSet<>();
        try (JarFile jar = new JarFile(args[0])) {
            for (String file : jar.stream().map(e -> e.getName()).filter(name -> name.matches("[^$]*(\\$[A-Z]\\w*Test)?\\.class")).toList()) {
                Class<?> type = Class.forName(file.replace(".class", "").replace('/', '.'), false, Catalog.class.getClassLoader());
                if (!Modifier.isAbstract(type.getModifiers()) && startsCluster(type)) {
                    TestPlan plan = launcher.discover(Worker.request(List.of(DiscoverySelectors.selectClass(type))));
                    plan.getRoots().forEach(root -> plan.getDescendants(root).forEach(test -> {
                        if (test.getSource().orElse(null) instanceof MethodSource method) {
                            lines.add(method.getClassName() + " " + method.getMethodName());
                        }
                    }));
                }
            }
        }
        lines.forEach(System.out::println);
    }

    private static boolean startsCluster(Class<?> type) throws IOException {
        try (InputStream in = type.getResourceAsStream("/" + type.getName().replace('.', '/') + ".class")) {
            String constants = new String(in.readAllBytes(), ISO_8859_1);
            return STARTERS.stream().anyMatch(constants::contains) || type.getSuperclass() != null && startsCluster(type.getSuperclass());
        }
    }
}
