package blumfeld.apache;

import java.util.List;
import java.util.Properties;
import kafka.server.DynamicBrokerConfig;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.message.DescribeConfigsRequestData;
import org.apache.kafka.common.message.DescribeConfigsResponseData;
import org.apache.kafka.common.requests.DescribeConfigsResponse.ConfigSource;
import scala.Option;

/** Copies the dynamic properties that a broker reports into its KafkaConfig. Passwords are missing, because no response has them. */
final class DynamicConfig {
    private final Node node;
    private List<Properties> applied = List.of(new Properties(), new Properties());
    private boolean initialized;

    DynamicConfig(Node node) {
        this.node = node;
    }

    synchronized void follow() {
        var resource = new DescribeConfigsRequestData.DescribeConfigsResource().setResourceType(ConfigResource.Type.BROKER.id())
            .setResourceName(String.valueOf(node.id())).setConfigurationKeys(null);
        DescribeConfigsResponseData response = node.ask(new DescribeConfigsRequestData().setResources(List.of(resource)).setIncludeSynonyms(true));
        List<Properties> now = List.of(of(response, ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG), of(response, ConfigSource.DYNAMIC_BROKER_CONFIG));
        if (!now.equals(applied)) {
            DynamicBrokerConfig dynamic = node.config().dynamicConfig();
            if (!initialized) {
                dynamic.initialize(Option.empty());
                initialized = true;
            }
            dynamic.updateDefaultConfig(now.get(0), false);
            dynamic.updateBrokerConfig(node.id(), now.get(1), false);
            applied = now;
        }
    }

    private static Properties of(DescribeConfigsResponseData response, ConfigSource source) {
        Properties found = new Properties();
        response.results().get(0).configs().stream().flatMap(c -> c.synonyms().stream())
            .filter(s -> s.source() == source.id() && s.value() != null).forEach(s -> found.put(s.name(), s.value()));
        return found;
    }
}
