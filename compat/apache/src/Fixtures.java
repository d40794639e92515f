package blumfeld.apache;

import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.metadata.authorizer.StandardAuthorizer;

/** Some plug-ins only prepare a test, and do what Kafka's properties can do too. A node gets these properties instead. */
final class Fixtures {
    private static final String AUTHORIZER = "authorizer.class.name";
    private static final String SERVER = "RULE:^O=A server,CN=.*$/server/,RULE:^O=A .*,CN=super-user$/server/,";
    private static final String NOBODY = ",RULE:^.*$/ANONYMOUS/";
    private static final Map<String, String> MAPPING_RULES = Map.of(
        "kafka.api.SslEndToEndAuthorizationTest$TestPrincipalBuilder", SERVER + "RULE:^(O=A .*,CN=.*)$/$1/" + NOBODY,
        "kafka.api.SslAdminIntegrationTest$TestPrincipalBuilder", SERVER + "RULE:^O=A .*,CN=client$/client/" + NOBODY);

    static void translate(Properties properties) {
        if (Worker.testClass.contains("ApiVersions")) { // these tests expect Kafka 4's oldest version of each API
            properties.put("blumfeld.legacy.clients.enable", "false");
        }
        String rules = MAPPING_RULES.get(properties.getProperty(Settings.BUILDER, ""));
        if (rules != null) {
            properties.remove(Settings.BUILDER);
            properties.put("ssl.principal.mapping.rules", rules);
        }
        switch (properties.getProperty(AUTHORIZER, "")) {
            case "kafka.api.SslAdminIntegrationTest$TestableStandardAuthorizer" -> // it differs only in the tests that block it
                properties.put(AUTHORIZER, StandardAuthorizer.class.getName());
            case "kafka.server.AlterCredentialsTest$TestStandardAuthorizer" -> { // it refuses only the user Unauthorized
                properties.put(AUTHORIZER, StandardAuthorizer.class.getName());
                properties.put("super.users", "User:ANONYMOUS");
            }
            default -> { }
        }
    }

    /** The user Unauthorized must have no right to SCRAM credentials, but the set-up of its tests creates a topic. */
    static void grant(NodeView broker) {
        if (broker.node.settings().routes.stream().anyMatch(r -> r.builder().getClass().getName().endsWith("CredentialsTest$TestPrincipalBuilderReturningUnauthorized"))) {
            new SecurityView(broker).createAcls(null, List.of(new AclBinding(new ResourcePattern(ResourceType.TOPIC, "*", PatternType.LITERAL),
                new AccessControlEntry("User:Unauthorized", "*", AclOperation.ALL, AclPermissionType.ALLOW))));
        }
    }
}
