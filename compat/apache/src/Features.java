package blumfeld.apache;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.clients.admin.FeatureUpdate.UpgradeType;
import org.apache.kafka.common.message.ApiVersionsRequestData;
import org.apache.kafka.common.message.ApiVersionsResponseData;
import org.apache.kafka.common.message.UpdateFeaturesRequestData;
import org.apache.kafka.common.message.UpdateFeaturesResponseData;
import org.apache.kafka.metadata.bootstrap.BootstrapMetadata;
import org.apache.kafka.server.common.Feature;
import org.apache.kafka.server.common.MetadataVersion;

/** Gives a new cluster the levels of features with which the test has formatted it. Blumfeld has no such step, so its first broker sets them. */
final class Features {
    private static final Map<String, BootstrapMetadata> WANTED = new ConcurrentHashMap<>();
    private static final Map<String, Boolean> DONE = new ConcurrentHashMap<>();

    static void remember(Node controller, BootstrapMetadata bootstrap) {
        WANTED.putIfAbsent(controller.clusterId(), bootstrap);
    }

    static void applyOnce(Node broker) {
        DONE.computeIfAbsent(broker.clusterId(), cluster -> {
            BootstrapMetadata wanted = WANTED.get(cluster);
            ApiVersionsResponseData has = versions(broker);
            for (Feature feature : Feature.PRODUCTION_FEATURES) {
                set(broker, has, feature.featureName(), wanted.featureLevel(feature.featureName()));
            }
            set(broker, has, MetadataVersion.FEATURE_NAME, wanted.metadataVersion().featureLevel());
            return true;
        });
    }

    /** A level that Blumfeld lacks becomes the nearest one. A test that depends on the difference fails. */
    private static void set(Node broker, ApiVersionsResponseData has, String name, short wanted) {
        var supported = has.supportedFeatures().find(name);
        short level = (short) Math.max(supported.minVersion(), Math.min(wanted, supported.maxVersion()));
        short now = level(has, name);
        if (level != now) {
            var request = new UpdateFeaturesRequestData();
            request.featureUpdates().add(new UpdateFeaturesRequestData.FeatureUpdateKey().setFeature(name).setMaxVersionLevel(level)
                .setUpgradeType((level > now ? UpgradeType.UPGRADE : UpgradeType.SAFE_DOWNGRADE).code()));
            UpdateFeaturesResponseData response = broker.ask(request);
            if (response.errorCode() != 0) {
                Worker.LOG.println(name + " stays at " + now + ": " + response.errorMessage());
            }
        }
    }

    static ApiVersionsResponseData versions(Node broker) {
        return broker.ask(new ApiVersionsRequestData().setClientSoftwareName("views").setClientSoftwareVersion("1"));
    }

    static short level(ApiVersionsResponseData versions, String name) {
        var finalized = versions.finalizedFeatures().find(name);
        return finalized == null ? 0 : finalized.maxVersionLevel();
    }
}
