package blumfeld.apache;

import java.io.IOException;
import java.net.BindException;
import java.net.DatagramSocket;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.ThreadLocalRandom;
import net.bytebuddy.asm.Advice;

/**
 * Allocates the ports of nodes. The JVM must close a port before Blumfeld can bind it, and the kernel could reassign an ephemeral port in
 * between. Like FreePort in integration/process, this class uses lower ports, and reserves each by binding the UDP port of that number.
 */
public final class Ports {
    private static final int FIRST = 10_000;
    private static final int FIRST_EPHEMERAL = 32_768;
    private static final int MAX_RESERVED = 500; // far more than one cluster uses
    private static final Deque<DatagramSocket> RESERVED = new ArrayDeque<>();

    private Ports() {}

    /** Runs at the start of ServerSocketFactory.openServerSocket. */
    @Advice.OnMethodEnter
    static void replaceEphemeralPort(@Advice.Argument(value = 1, readOnly = false) InetSocketAddress address) throws IOException {
        if (address.getPort() == 0) {
            address = new InetSocketAddress(address.getAddress(), reserve());
        }
    }

    public static synchronized int reserve() throws IOException {
        for (int attempt = 0; attempt < 100; attempt++) {
            int port = ThreadLocalRandom.current().nextInt(FIRST, FIRST_EPHEMERAL);
            if (tryReserve(port)) {
                return port;
            }
        }
        throw new BindException("no free port");
    }

    private static boolean tryReserve(int port) throws IOException {
        if (RESERVED.size() == MAX_RESERVED) {
            RESERVED.remove().close();
        }
        try {
            RESERVED.add(new DatagramSocket(new InetSocketAddress("127.0.0.1", port)));
            new ServerSocket(port).close();
            return true;
        } catch (BindException e) {
            return false;
        }
    }
}
