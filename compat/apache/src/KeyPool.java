package blumfeld.apache;

import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.KeyPairGeneratorSpi;
import java.security.NoSuchAlgorithmException;
import java.security.Provider;
import java.security.SecureRandom;
import java.security.Security;
import java.util.HashMap;
import java.util.Map;

/** Hands out the same RSA keys in turn. A test of TLS makes about ten, which would be most of its time. */
final class KeyPool extends Provider {
    private static final long serialVersionUID = 1;
    private static final int KEYS = 24;

    private final transient Map<String, KeyPair> keys = new HashMap<>();
    private int next;

    static void install() {
        KeyPool pool = new KeyPool();
        pool.putService(new Service(pool, "KeyPairGenerator", "RSA", KeyPool.class.getName(), null, null) {
            @Override
            public Object newInstance(Object unused) {
                return pool.new Generator();
            }
        });
        Security.insertProviderAt(pool, 1);
    }

    private KeyPool() {
        super("KeyPool", "1", "RSA keys for tests");
    }

    private synchronized KeyPair next(int bits) {
        return keys.computeIfAbsent(bits + "/" + next++ % KEYS, slot -> {
            try {
                KeyPairGenerator real = KeyPairGenerator.getInstance("RSA", Security.getProvider("SunRsaSign"));
                real.initialize(bits);
                return real.generateKeyPair();
            } catch (NoSuchAlgorithmException e) {
                throw new IllegalStateException(e);
            }
        });
    }

    private final class Generator extends KeyPairGeneratorSpi {
        private int bits = 2048;

        @Override
        public void initialize(int bits, SecureRandom random) {
            this.bits = bits;
        }

        @Override
        public KeyPair generateKeyPair() {
            return next(bits);
        }
    }
}
