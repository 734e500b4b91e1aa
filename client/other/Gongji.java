import java.io.*;
import java.net.HttpURLConnection;
import java.net.URL;
import java.nio.charset.StandardCharsets;
import java.nio.file.*;
import java.security.*;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.time.*;
import java.util.*;
import java.util.regex.*;
import javax.net.ssl.*;

/**
 * Pays with the ledger by HTTP and JSON. Copy this file into your program: it needs only Java 8.
 *
 * To try it, run the five samples at the end. Java 11 and later do it without a compiler:
 *
 *     java Gongji.java https://localhost:7701 PATIENT HOSPITAL
 *
 * The folder in GONGJI_CERTS has ca.crt, client.crt and client.key.
 */
public class Gongji {
    public enum Outcome {
        DONE,
        /** It has applied for quota, which the donor's province funds or declines. Do not apply again. */
        PENDING,
        /** A rule forbids it. Nothing has changed. */
        REFUSED,
        /** It was done, and reversed later. */
        REVERSED,
        /** It may have been done, or may still be done. Send the same text again later. */
        UNKNOWN,
        /** This text cannot be accepted. If you sent it before, it may have been done then. */
        WRONG
    }

    /** An answer. Its status is 0 if there was none. */
    public static class Answer {
        public final int status;
        public final String text;

        Answer(int status, String text) {
            // Without the last }, the answer was cut off. Without the first {, it is the page of a firewall.
            this.status = text.startsWith("{") && text.endsWith("}") ? status : 0;
            this.text = text;
        }

        /** Says what an answer to a transaction means. Only status 200 is a decision. */
        public Outcome outcome() {
            if (status != 200) return isFinal("") ? Outcome.WRONG : Outcome.UNKNOWN;
            switch (field("outcome")) {
                case "OUTCOME_DONE": return Outcome.DONE;
                case "OUTCOME_PENDING": return Outcome.PENDING;
                case "OUTCOME_REFUSED": return Outcome.REFUSED;
                case "OUTCOME_REVERSED": return Outcome.REVERSED;
                default: return Outcome.UNKNOWN;
            }
        }

        /** Returns the first field with this name, or an empty text. */
        public String field(String name) {
            Matcher found = Pattern.compile("\"" + name + "\":\"([^\"]*)\"").matcher(text);
            return found.find() ? found.group(1) : "";
        }

        /** False if the same request must be sent again. An answer without the word comes from a firewall or a proxy. */
        boolean isFinal(String word) {
            return Arrays.asList(200, 400, 401, 403, 404, 409, 413).contains(status)
                && text.contains(status == 200 ? word : "\"error\":{");
        }
    }

    private final String[] addresses;
    private final SSLSocketFactory tls;
    private final Map<String, String> headers = new HashMap<>();
    /** The node that is asked first. It changes only when this node fails. */
    private volatile int preferred;

    /**
     * Takes the addresses of one or more nodes, "https://a:7701,https://b:7701", and the folder of certificates.
     * If you compute the ids of persons, give the fingerprint of your key, so that the ledger refuses a wrong one. Else give null.
     */
    public Gongji(String addresses, String certs, String fingerprint) throws IOException, GeneralSecurityException {
        if (fingerprint != null) headers.put("gongji-key-fingerprint", fingerprint);
        this.addresses = addresses.split(",");
        this.tls = certs == null ? null : certificates(Paths.get(certs));
    }

    /** Sends a transaction until its outcome is known, for two minutes at most. */
    public Answer submit(String text) throws InterruptedException {
        return ask("/v2/transactions", text, "\"outcome\":\"");
    }

    public Answer get(String path) throws InterruptedException {
        return ask(path, null, "");
    }

    /** Returns a new request id. */
    public String newId() throws InterruptedException {
        return ask("/v2/request-id", null, "\"request_id\":\"").field("request_id");
    }

    /** Sends the same request to one node after the other, until there is a final answer with this word. */
    private Answer ask(String path, String text, String word) throws InterruptedException {
        long end = System.nanoTime() + 120_000_000_000L;
        for (int tries = 0, node = preferred; ; tries++) {
            String address = addresses[node];
            Answer answer = send(address + path, text, headers, tls);
            if (answer.isFinal(word)) return answer;
            preferred = node = (node + 1) % addresses.length;
            if (System.nanoTime() > end) return answer;
            System.err.println(address + ": " + answer.status + " " + answer.text + "; trying again");
            Thread.sleep(Math.min(100 * (tries + 1), 2000));
        }
    }

    /** Sends a request once. Without a text, it is a GET. */
    public static Answer send(String url, String text, Map<String, String> headers, SSLSocketFactory tls) {
        try {
            HttpURLConnection connection = (HttpURLConnection) new URL(url).openConnection();
            if (tls != null) ((HttpsURLConnection) connection).setSSLSocketFactory(tls);
            connection.setConnectTimeout(5_000);
            connection.setReadTimeout(20_000);
            headers.forEach(connection::setRequestProperty);
            if (text != null) {
                connection.setDoOutput(true);
                connection.setRequestProperty("Content-Type", "application/json");
                try (OutputStream body = connection.getOutputStream()) {
                    body.write(text.getBytes(StandardCharsets.UTF_8));
                }
            }
            int status = connection.getResponseCode();
            try (InputStream body = status < 400 ? connection.getInputStream() : connection.getErrorStream()) {
                ByteArrayOutputStream bytes = new ByteArrayOutputStream();
                byte[] part = new byte[8192];
                for (int length; body != null && (length = body.read(part)) > 0; ) bytes.write(part, 0, length);
                return new Answer(status, bytes.toString("UTF-8"));
            }
        } catch (IOException | RuntimeException noAnswer) {
            return new Answer(0, noAnswer.toString());
        }
    }

    private static SSLSocketFactory certificates(Path folder) throws IOException, GeneralSecurityException {
        KeyStore store = KeyStore.getInstance("PKCS12");
        store.load(null, null);
        CertificateFactory x509 = CertificateFactory.getInstance("X.509");
        try (InputStream ca = Files.newInputStream(folder.resolve("ca.crt"));
                InputStream client = Files.newInputStream(folder.resolve("client.crt"))) {
            store.setCertificateEntry("ca", x509.generateCertificate(ca));
            String key = new String(Files.readAllBytes(folder.resolve("client.key")), StandardCharsets.US_ASCII);
            byte[] bytes = Base64.getMimeDecoder().decode(key.replaceAll("-----.*-----", ""));
            // "RSA", if you have an RSA key.
            PrivateKey secret = KeyFactory.getInstance("EC").generatePrivate(new PKCS8EncodedKeySpec(bytes));
            Certificate[] chain = x509.generateCertificates(client).toArray(new Certificate[0]);
            store.setKeyEntry("client", secret, new char[0], chain);
        }
        KeyManagerFactory keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        keys.init(store, new char[0]);
        TrustManagerFactory trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(store);
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(keys.getKeyManagers(), trust.getTrustManagers(), null);
        return context.getSocketFactory();
    }

    /** Writes a revision of a bill. The highest one counts. docs/province/platform.md says when to send which. */
    private String revision(String hospital, String bill, int number, String patient, String amount, boolean exact) throws Exception {
        String text = "{'request_id':'" + newId() + "','caller':{'institution':'" + hospital + "'},'revise_bill':{'bill':'" + bill
            + "','revision':" + number + ",'beneficiary':'" + patient + "','amount':'" + amount + "','exact':" + exact + "}}";
        return text.replace('\'', '"');
    }

    public static void main(String[] arguments) throws Exception {
        Gongji ledger = new Gongji(arguments[0], System.getenv("GONGJI_CERTS"), null);
        String patient = arguments[1], hospital = arguments[2], bill = ledger.newId();

        // 1. Ask relatives to pay a bill. The patient pays the rest at the counter.
        Answer answer = ledger.submit(ledger.revision(hospital, bill, 1, patient, "98.60", false));
        switch (answer.outcome()) {
            case DONE: System.out.println("pay: DONE, aid " + answer.field("aid")); break;
            case REFUSED: System.out.println("pay: REFUSED, " + answer.field("zh")); break;
            default: System.out.println("pay: " + answer.outcome() + " " + answer.text);
        }

        // 2. The reply was lost, or your program has crashed. Send the revision again: it counts only once.
        answer = ledger.submit(ledger.revision(hospital, bill, 1, patient, "98.60", false));
        System.out.println("lost reply: " + answer.outcome());

        // 3. Refund a part. A higher revision names the aid that remains.
        answer = ledger.submit(ledger.revision(hospital, bill, 2, patient, "42.00", true));
        System.out.println("refund: " + answer.outcome());

        // 4. Cancel the bill. You need not know what became of its earlier revisions.
        answer = ledger.submit(ledger.revision(hospital, bill, 3, patient, "0.00", true));
        System.out.println("cancel: " + answer.outcome());

        // 5. Compare a day with your own books.
        answer = ledger.get("/v2/institutions/" + hospital + "/days/" + LocalDate.now(ZoneOffset.ofHours(8)));
        System.out.println("day: " + answer.text.substring(answer.text.indexOf("\"totals\"")));
    }
}
