package blumfeld.apache;

import static net.bytebuddy.matcher.ElementMatchers.isDeclaredBy;
import static net.bytebuddy.matcher.ElementMatchers.isPublic;
import static net.bytebuddy.matcher.ElementMatchers.isStatic;
import static net.bytebuddy.matcher.ElementMatchers.nameContains;
import static net.bytebuddy.matcher.ElementMatchers.nameMatches;
import static net.bytebuddy.matcher.ElementMatchers.named;
import static net.bytebuddy.matcher.ElementMatchers.namedOneOf;
import static net.bytebuddy.matcher.ElementMatchers.not;
import static net.bytebuddy.matcher.ElementMatchers.returns;
import static net.bytebuddy.matcher.ElementMatchers.takesNoArguments;

import java.io.File;
import java.io.IOException;
import java.util.List;
import kafka.server.BrokerServer;
import kafka.server.ControllerServer;
import kafka.server.KafkaConfig;
import kafka.server.SharedServer;
import net.bytebuddy.ByteBuddy;
import net.bytebuddy.asm.Advice;
import net.bytebuddy.description.method.MethodDescription;
import net.bytebuddy.description.modifier.Visibility;
import net.bytebuddy.implementation.FixedValue;
import net.bytebuddy.implementation.MethodDelegation;
import net.bytebuddy.matcher.ElementMatcher;
import org.apache.kafka.metadata.storage.Formatter;
import org.apache.kafka.raft.KafkaRaftClient;
import org.apache.kafka.server.ServerSocketFactory;

/** Writes versions of Kafka's server classes that call {@link Servers}. They come first on the class path. No class of a test is changed. */
public final class Patch {
    public static void main(String[] args) throws IOException {
        File out = new File(args[0]);
        var parts = takesNoArguments().and(returns(nameMatches("(kafka|org\\.apache\\.kafka)\\..*|scala\\.Option")));
        var fromConstructor = namedOneOf("config", "sharedServer", "time", "logContext", "bootstrapMetadata", "configSchema", "kafkaYammerMetrics")
            .or(nameContains("$"));
        var life = namedOneOf("startup", "shutdown", "awaitShutdown", "isShutdown", "boundPort");
        delegate(BrokerServer.class, parts.and(not(fromConstructor)).or(life).or(named("config")), out);
        delegate(ControllerServer.class, parts.and(not(fromConstructor)).or(life), out);
        delegate(SharedServer.class, namedOneOf("loader", "raftManager", "snapshotEmitter", "controllerServerMetrics"), out);
        new ByteBuddy().redefine(KafkaRaftClient.class).modifiers(Visibility.PUBLIC).make().saveIn(out); // a view needs a class that is not final
        // Tests ask a broker whether to send it the versions that Kafka has not released. Blumfeld has none.
        new ByteBuddy().redefine(KafkaConfig.class).method(named("unstableApiVersionsEnabled")).intercept(FixedValue.value(false)).make().saveIn(out);
        new ByteBuddy().redefine(Formatter.class).visit(Advice.to(Patch.class).on(named("setScramArguments"))).make().saveIn(out);
        new ByteBuddy().redefine(ServerSocketFactory.INSTANCE.getClass()).visit(Advice.to(Ports.class).on(named("openServerSocket"))).make().saveIn(out);
    }

    private static void delegate(Class<?> server, ElementMatcher<? super MethodDescription> methods, File out) throws IOException {
        new ByteBuddy().redefine(server)
            .method(isDeclaredBy(server).and(isPublic()).and(not(isStatic())).and(methods))
            .intercept(MethodDelegation.withDefaultConfiguration().filter(named("call")).to(Servers.class))
            .make().saveIn(out);
    }

    /** The formatter keeps only hashes of the passwords, which no request can carry. */
    @Advice.OnMethodEnter
    static void setScramArguments(@Advice.Argument(0) List<String> users) {
        Servers.formattedWith(users);
    }
}
