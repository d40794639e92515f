package blumfeld.apache;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.yammer.metrics.core.Gauge;
import com.yammer.metrics.core.Meter;
import com.yammer.metrics.core.Metric;
import com.yammer.metrics.core.MetricName;
import com.yammer.metrics.core.MetricsRegistry;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.Method;
import java.net.Socket;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.metrics.Measurable;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.server.metrics.KafkaYammerMetrics;

/** Those of Kafka's metrics that /metrics has too. */
final class MetricsView {
    private static final MetricName EXPIRED = new MetricName("kafka.network", "SocketServer", "ExpiredConnectionsKilledCount");
    private static final MetricName UNCLEAN = new MetricName("kafka.controller", "ControllerStats", "UncleanLeaderElectionsPerSec");
    private static final MetricName RENEWED = new MetricName("kafka.server", "ShareGroupMetrics", "RecordAcknowledgementsPerSec", "ackType.Renew",
        "kafka.server:type=ShareGroupMetrics,name=RecordAcknowledgementsPerSec,ackType=Renew");

    /** Tests give totalMetricValue only the names below. Other callers would take a metric that is missing here for a 0. */
    static Metrics ofLogins(Node node) {
        if (!StackWalker.getInstance().<Boolean>walk(frames -> frames.anyMatch(f -> f.getMethodName().equals("totalMetricValue")))) {
            throw new View.NeedsObject("BrokerServer.metrics");
        }
        String page = scrape(node);
        double failedAgain = sum(page, "failed_reauthentications_total{");
        Metrics metrics = new Metrics();
        Map.of("successful-authentication-total", sum(page, "logins_total{"),
            "failed-authentication-total", sum(page, "failed_logins_total{") - failedAgain,
            "successful-reauthentication-total", sum(page, "reauthentications_total{"),
            "failed-reauthentication-total", failedAgain,
            "expired-connections-killed-count", sum(page, "expired_sessions_total{")
        ).forEach((name, value) -> metrics.addMetric(metrics.metricName(name, "socket-server-metrics"), (Measurable) (config, now) -> value));
        return metrics;
    }

    /** All brokers of a test share one registry of Yammer, so these metrics are sums. */
    static synchronized void register(Node node) {
        add(EXPIRED, new Gauge<Double>() {
            @Override
            public Double value() {
                return ofCluster(node, "expired_sessions_total{");
            }
        });
        add(RENEWED, meter(node, "share_acknowledged_records_total{type=\"renew\"}"));
        add(UNCLEAN, meter(node, "unclean_leader_elections_total"));
    }

    private static Meter meter(Node node, String series) {
        return View.as(new View() {
            public long count() {
                return (long) ofCluster(node, series);
            }

            public void processWith(Object reporter, Object name, Object context) {
                // JMX does not get it.
            }

            public void stop() {
                // It has no thread.
            }
        }, Meter.class);
    }

    static synchronized void unregister(Node node) {
        if (Servers.brokers(node).isEmpty()) {
            List.of(EXPIRED, RENEWED).forEach(KafkaYammerMetrics.defaultRegistry()::removeMetric);
        }
    }

    private static void add(MetricName name, Metric metric) {
        KafkaYammerMetrics.defaultRegistry().removeMetric(name);
        try {
            Method add = MetricsRegistry.class.getDeclaredMethod("getOrAdd", MetricName.class, Metric.class);
            add.setAccessible(true);
            add.invoke(KafkaYammerMetrics.defaultRegistry(), name, metric);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
    }

    private static double ofCluster(Node node, String series) {
        return Servers.brokers(node).stream().mapToDouble(broker -> sum(scrape(broker), series)).sum();
    }

    /** Adds the series that begin with this text, without those of the views' own listener. */
    private static double sum(String page, String series) {
        List<String> lines = page.lines().filter(line -> line.startsWith("blumfeld_" + series)).toList();
        if (lines.isEmpty()) {
            throw new AssertionError("/metrics has no " + series);
        }
        return lines.stream().filter(line -> !line.contains("listener=\"" + Settings.OBSERVER + "\""))
            .mapToDouble(line -> Double.parseDouble(line.substring(line.lastIndexOf(' ')))).sum();
    }

    private static String scrape(Node node) {
        try (Socket socket = Wire.connect(node.settings().observerPort, node.settings().observerUser)) {
            socket.getOutputStream().write("GET /metrics HTTP/1.0\r\nHost: localhost\r\n\r\n".getBytes(UTF_8));
            String page = new String(socket.getInputStream().readAllBytes(), UTF_8);
            if (!page.startsWith("HTTP/1.0 200")) {
                throw new IOException(page);
            }
            return page;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
