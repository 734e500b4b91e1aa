// Pays with the client that openapi-generator has generated: Pay ADDRESS PERSON

import java.io.FileInputStream;
import java.net.http.HttpClient;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Base64;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.openapitools.client.ApiClient;
import org.openapitools.client.ApiException;
import org.openapitools.client.api.PersonsApi;
import org.openapitools.client.api.TransactionsApi;
import org.openapitools.client.model.*;

public class Pay {
    public static void main(String[] arguments) throws Exception {
        ApiClient client = new ApiClient().setHttpClientBuilder(HttpClient.newBuilder().sslContext(certificates("certs", "client")));
        connect(client, arguments[0]);
        TransactionsApi api = new TransactionsApi(client);

        Settle settle = new Settle().beneficiary(arguments[1]).institution("H41010000001").amount("98.60");
        Transaction payment = new Transaction().caller(new Caller().institution("H41010000001")).settle(settle);
        String key = api.newRequestId().getRequestId();
        for (boolean repeated : new boolean[] {false, true}) {
            Result result = api.submit(payment, key, null, null, null).getResult();
            same(result.getOutcome(), "OUTCOME_DONE");
            same(result.getRepeated(), repeated);
            same(result.getEvents().get(0).getSettled().getOwn(), "98.60");
        }
        same(new PersonsApi(client).getBalances(arguments[1], null, null, null, null, null).getBalances().getTotal(), "1.40");
    }

    /** On a busy machine, the first handshake of a new JVM can take longer than a node waits for it. */
    static void connect(ApiClient client, String address) throws ApiException {
        client.updateBaseUri(address);
        for (int attempt = 1; ; attempt++) {
            try {
                new TransactionsApi(client).newRequestId();
                return;
            } catch (ApiException failure) {
                boolean wasAnswered = failure.getCode() != 0;
                if (wasAnswered || attempt == 5) {
                    throw failure;
                }
            }
        }
    }

    static void same(Object found, Object wanted) {
        if (!wanted.equals(found)) {
            throw new AssertionError(found + " is not " + wanted);
        }
    }

    static SSLContext certificates(String folder, String name) throws Exception {
        CertificateFactory reader = CertificateFactory.getInstance("X.509");
        KeyStore store = KeyStore.getInstance("JKS");
        store.load(null);
        store.setCertificateEntry("ca", reader.generateCertificate(new FileInputStream(folder + "/ca.crt")));
        byte[] key = Base64.getMimeDecoder().decode(Files.readString(Path.of(folder, name + ".key")).replaceAll("-----.*-----", ""));
        Certificate[] chain = reader.generateCertificates(new FileInputStream(folder + "/" + name + ".crt")).toArray(new Certificate[0]);
        store.setKeyEntry("own", KeyFactory.getInstance("EC").generatePrivate(new PKCS8EncodedKeySpec(key)), new char[0], chain);
        KeyManagerFactory own = KeyManagerFactory.getInstance("SunX509");
        own.init(store, new char[0]);
        TrustManagerFactory trusted = TrustManagerFactory.getInstance("PKIX");
        trusted.init(store);
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(own.getKeyManagers(), trusted.getTrustManagers(), null);
        return context;
    }
}
