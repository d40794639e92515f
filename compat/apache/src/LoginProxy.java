package blumfeld.apache;

import java.io.IOException;
import java.lang.reflect.Constructor;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.security.auth.KafkaPrincipalBuilder;
import org.apache.kafka.common.security.auth.PlaintextAuthenticationContext;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import org.apache.kafka.common.utils.Utils;

/**
 * Tests of ACLs and quotas give users to a PLAINTEXT listener with a principal builder, which only a broker in Java can load. This proxy
 * takes the listener's port, asks the test's builder, logs in at the node as that user, and then only copies bytes.
 */
final class LoginProxy {
    record Route(String listener, int port, int nodePort, KafkaPrincipalBuilder builder) {
        KafkaPrincipal principal() {
            // The constructor of the context has lost its first parameter in 4.4.
            Constructor<?> context = PlaintextAuthenticationContext.class.getConstructors()[0];
            Object[] args = {SecurityProtocol.PLAINTEXT, InetAddress.getLoopbackAddress(), listener};
            try {
                return builder.build((PlaintextAuthenticationContext) context.newInstance(Arrays.copyOfRange(args, 3 - context.getParameterCount(), 3)));
            } catch (ReflectiveOperationException e) {
                throw new IllegalStateException(e);
            }
        }
    }

    private final ServerSocket server;
    private final Thread acceptor;
    private final List<Socket> sockets = new CopyOnWriteArrayList<>();
    private final List<Thread> copiers = new CopyOnWriteArrayList<>();

    LoginProxy(Route route) throws IOException {
        server = new ServerSocket(route.port, 1000, InetAddress.getLoopbackAddress());
        acceptor = Node.thread(() -> {
            while (!server.isClosed()) {
                Socket client = null;
                try {
                    client = server.accept();
                    client.setTcpNoDelay(true);
                    serve(route, client);
                } catch (IOException | RuntimeException e) {
                    Utils.closeQuietly(client, "client"); // as a node that is down would
                }
            }
        });
    }

    private void serve(Route route, Socket client) throws IOException {
        Socket node = Wire.connect(route.nodePort, route.principal().getName());
        sockets.addAll(List.of(client, node));
        copiers.addAll(List.of(Node.thread(() -> copy(client, node)), Node.thread(() -> copy(node, client))));
    }

    private static void copy(Socket from, Socket to) {
        try (from; to) {
            from.getInputStream().transferTo(to.getOutputStream());
        } catch (IOException e) {
            // Either side has hung up, and now the other one notices.
        }
    }

    void close() throws IOException, InterruptedException {
        server.close();
        acceptor.join();
        sockets.forEach(s -> Utils.closeQuietly(s, "connection"));
        for (Thread copier : copiers) {
            copier.join();
        }
    }
}
