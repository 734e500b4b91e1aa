import static java.nio.charset.StandardCharsets.US_ASCII;

import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsParameters;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Paths;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Base64;
import java.util.Properties;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.TrustManagerFactory;

/** TLS from PEM files. Only a client that client_ca_file vouches for can connect. */
final class MutualTls {
    private static final char[] NO_PASSWORD = {};

    private MutualTls() {}

    static HttpsConfigurator configurator(Properties settings) throws IOException, GeneralSecurityException {
        Certificate[] chain = certificates(settings.getProperty("cert_file"));
        PrivateKey key = key(settings.getProperty("key_file"), chain[0].getPublicKey().getAlgorithm());
        KeyStore own = emptyStore();
        own.setKeyEntry("book", key, NO_PASSWORD, chain);
        KeyManagerFactory keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        keys.init(own, NO_PASSWORD);

        KeyStore clients = emptyStore();
        for (Certificate certificate : certificates(settings.getProperty("client_ca_file"))) {
            clients.setCertificateEntry("client-" + clients.size(), certificate);
        }
        TrustManagerFactory trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(clients);

        SSLContext context = SSLContext.getInstance("TLS");
        context.init(keys.getKeyManagers(), trust.getTrustManagers(), null);
        return new HttpsConfigurator(context) {
            @Override
            public void configure(HttpsParameters connection) {
                SSLParameters parameters = context.getDefaultSSLParameters();
                parameters.setNeedClientAuth(true);
                connection.setSSLParameters(parameters);
            }
        };
    }

    private static KeyStore emptyStore() throws IOException, GeneralSecurityException {
        KeyStore store = KeyStore.getInstance("JKS");
        store.load(null, null);
        return store;
    }

    private static Certificate[] certificates(String path) throws IOException, GeneralSecurityException {
        try (InputStream file = Files.newInputStream(Paths.get(path))) {
            return CertificateFactory.getInstance("X.509").generateCertificates(file).toArray(new Certificate[0]);
        }
    }

    /** Reads a key in PKCS #8, which begins with "BEGIN PRIVATE KEY". */
    private static PrivateKey key(String path, String algorithm) throws IOException, GeneralSecurityException {
        String pem = new String(Files.readAllBytes(Paths.get(path)), US_ASCII);
        byte[] der = Base64.getMimeDecoder().decode(pem.replaceAll("-----[A-Z ]+-----", ""));
        return KeyFactory.getInstance(algorithm).generatePrivate(new PKCS8EncodedKeySpec(der));
    }
}
