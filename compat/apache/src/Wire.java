package blumfeld.apache;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.DataInputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.Base64;
import org.apache.kafka.common.message.SaslAuthenticateRequestData;
import org.apache.kafka.common.message.SaslAuthenticateResponseData;
import org.apache.kafka.common.message.SaslHandshakeRequestData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.requests.RequestUtils;

/** Sends single requests to one node. Kafka's own clients would choose the node, and leave threads for which the tests look. */
final class Wire {
    private static final int TIMEOUT_MS = 60_000;

    /** Logs in with an unsecured token unless `user` is null. */
    static Socket connect(int port, String user) throws IOException {
        Socket socket = new Socket("localhost", port);
        try {
            socket.setTcpNoDelay(true);
            if (user != null) {
                long now = System.currentTimeMillis() / 1000;
                String claims = "{\"sub\":\"%s\",\"iat\":%d,\"exp\":%d}".formatted(user, now, now + 86_400);
                String message = "n,,\1auth=Bearer " + base64("{\"alg\":\"none\"}") + "." + base64(claims) + ".\1\1";
                exchange(socket, new SaslHandshakeRequestData().setMechanism("OAUTHBEARER"));
                SaslAuthenticateResponseData login = exchange(socket, new SaslAuthenticateRequestData().setAuthBytes(message.getBytes(UTF_8)));
                check(login.errorCode(), login.errorMessage());
            }
            return socket;
        } catch (IOException | RuntimeException e) {
            socket.close();
            throw e;
        }
    }

    static <T extends ApiMessage> T ask(int port, String user, ApiMessage request) {
        try (Socket socket = connect(port, user)) {
            return exchange(socket, request);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    static void check(short code, String message) {
        if (code != 0) {
            throw Errors.forCode(code).exception(message);
        }
    }

    @SuppressWarnings("unchecked")
    private static <T extends ApiMessage> T exchange(Socket socket, ApiMessage request) throws IOException {
        ApiKeys api = ApiKeys.forId(request.apiKey());
        RequestHeader header = new RequestHeader(api, api.latestVersion(false), Settings.OBSERVER, 0);
        ByteBuffer body = RequestUtils.serialize(header.data(), header.headerVersion(), request, header.apiVersion());
        socket.setSoTimeout(TIMEOUT_MS);
        socket.getOutputStream().write(ByteBuffer.allocate(4 + body.remaining()).putInt(body.remaining()).put(body).array());
        DataInputStream in = new DataInputStream(socket.getInputStream());
        byte[] response = new byte[in.readInt()];
        in.readFully(response);
        socket.setSoTimeout(0);
        return (T) AbstractResponse.parseResponse(ByteBuffer.wrap(response), header).data();
    }

    private static String base64(String text) {
        return Base64.getUrlEncoder().withoutPadding().encodeToString(text.getBytes(UTF_8));
    }
}
