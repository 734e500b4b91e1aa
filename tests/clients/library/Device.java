import gongji.client.*;
import gongji.client.Answer.Outcome;
import gongji.client.LedgerException.Kind;
import gongji.v1.Transaction;
import java.io.InputStream;
import java.lang.reflect.Proxy;
import java.nio.file.*;
import java.security.*;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.atomic.AtomicBoolean;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.X509KeyManager;

/** Pays with a key in a PKCS #11 token at a node that wants seals, for library.py: Device CONFIGURATION PIN FOLDER */
public class Device {
    /** Java 8 and later versions have no common way to this provider. */
    static Provider provider(String configuration) throws Exception {
        if (System.getProperty("java.specification.version").equals("1.8")) {
            return (Provider) Class.forName("sun.security.pkcs11.SunPKCS11").getConstructor(String.class).newInstance(configuration);
        }
        return (Provider) Provider.class.getMethod("configure", String.class).invoke(Security.getProvider("SunPKCS11"), configuration);
    }

    static Client client(Certificates certificates) {
        return Client.of(Scenes.NODES, certificates).actingAs(Callers.institution(Scenes.HOSPITAL)).within(Duration.ofMinutes(2));
    }

    static void pays(Certificates certificates, String reference) throws Exception {
        try (Client ledger = client(certificates)) {
            Scenes.expect(Outcome.DONE, ledger.submit(ledger.prepare(Scenes.settle("1.00", reference))));
            Scenes.same(1, Scenes.payments(ledger, reference));
        }
    }

    /** The token is pulled out while the connection stands, and put back. */
    static void pulledOut(X509KeyManager keys, List<X509Certificate> authorities) throws Exception {
        AtomicBoolean isOut = new AtomicBoolean();
        Object removable = Proxy.newProxyInstance(Device.class.getClassLoader(), new Class<?>[] {X509KeyManager.class},
            (self, method, arguments) -> {
                if (isOut.get()) throw new ProviderException("Token has been removed");
                return method.invoke(keys, arguments);
            });
        try (Client ledger = client(Certificates.of((X509KeyManager) removable, authorities))) {
            Scenes.expect(Outcome.DONE, ledger.submit(ledger.prepare(Scenes.settle("1.00", "before"))));
            Transaction payment = ledger.prepare(Scenes.settle("1.00", "pulled"));
            isOut.set(true);
            LedgerException failure = Scenes.fails(Kind.NOT_SENT, () -> ledger.within(Duration.ofMillis(100)).submit(payment));
            Scenes.same("not sent: the key cannot seal: the key's device has failed: Token has been removed", failure.getMessage());
            isOut.set(false);
            Scenes.same(0, Scenes.payments(ledger, "pulled"));
            Scenes.expect(Outcome.DONE, ledger.submit(payment));
        }
    }

    /** A key from a file, under the name that Bouncy Castle gives it. */
    static void paysWithAnotherProvidersKey(Path pair, List<X509Certificate> authorities) throws Exception {
        String text = new String(Files.readAllBytes(Paths.get(pair + ".key")), "US-ASCII");
        PrivateKey key = new PrivateKey() {
            public String getAlgorithm() { return "ECDSA"; }
            public String getFormat() { return "PKCS#8"; }
            public byte[] getEncoded() { return Base64.getMimeDecoder().decode(text.replaceAll("-----.*-----", "")); }
        };
        pays(Certificates.of(key, read(Paths.get(pair + ".crt")), authorities), "provider");
    }

    static List<X509Certificate> read(Path path) throws Exception {
        try (InputStream file = Files.newInputStream(path)) {
            return Collections.singletonList((X509Certificate) CertificateFactory.getInstance("X.509").generateCertificate(file));
        }
    }

    static void refusesAnothersCertificate(PrivateKey key, List<X509Certificate> authorities) throws Exception {
        try {
            Certificates.of(key, authorities, authorities);
            throw new AssertionError("the certificate of another key was taken");
        } catch (CertificateException refused) {
            Scenes.same("the certificate belongs to another key", refused.getMessage());
        }
    }

    public static void main(String[] arguments) throws Exception {
        Security.addProvider(provider(arguments[0]));
        KeyStore token = KeyStore.getInstance("PKCS11");
        token.load(null, arguments[1].toCharArray());
        KeyManagerFactory factory = KeyManagerFactory.getInstance("PKIX");
        factory.init(token, null);
        X509KeyManager keys = (X509KeyManager) factory.getKeyManagers()[0];
        Path folder = Paths.get(arguments[2]);
        List<X509Certificate> authorities = read(folder.resolve("ca.crt"));
        PrivateKey key = (PrivateKey) token.getKey("gongji", null);
        if (key.getEncoded() != null) throw new AssertionError("the key can leave its token");

        pays(Certificates.in(folder, keys), "manager");
        pays(Certificates.of(key, Collections.singletonList((X509Certificate) token.getCertificate("gongji")), authorities), "key");
        pulledOut(keys, authorities);
        refusesAnothersCertificate(key, authorities);
        paysWithAnotherProvidersKey(Scenes.CERTS.resolve("institution-" + Scenes.HOSPITAL), authorities);
    }
}
