package gongji.client;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFilePermission;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.cert.CRL;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.net.ssl.X509KeyManager;

/**
 * A client's certificate with its key, and the authority of the nodes. The key also makes the seals.
 *
 * <p>The client accepts only nodes of its own ledger, at any address. It refuses those on the list ca.crl, if the folder has one.
 * A key's file is in PKCS #8, as {@code gongji cert request} writes it, and must not be readable for all users.
 */
public final class Certificates {
    private static final Pattern KEY = Pattern.compile("-----BEGIN PRIVATE KEY-----([A-Za-z0-9+/=\\s]+)-----END");

    private final Path folder;
    /** The name of the pair of files, unless the caller's key manager has the key. */
    private final String name;
    private final X509KeyManager keys;
    private Identity identity;
    /** The times and lengths of the files when they were last read. */
    private String version;

    private Certificates(Path folder, String name, X509KeyManager keys) {
        this.folder = folder;
        this.name = name;
        this.keys = keys;
    }

    /** Reads a folder with ca.crt and one pair of NAME.crt and NAME.key. Renewed files are used without a restart. */
    public static Certificates in(Path folder) throws IOException {
        if (!Files.isDirectory(folder)) throw unusable(folder, "there is no such folder", null);
        List<String> names;
        try (Stream<Path> files = Files.list(folder)) {
            names = files.map(file -> file.getFileName().toString()).filter(file -> file.endsWith(".key"))
                .map(file -> file.substring(0, file.length() - 4)).filter(pair -> Files.exists(folder.resolve(pair + ".crt")))
                .sorted().collect(Collectors.toList());
        }
        if (names.isEmpty()) throw unusable(folder, "there is no pair of NAME.crt and NAME.key", null);
        if (names.size() > 1) throw unusable(folder, "name one of " + names, null);
        return in(folder, names.get(0));
    }

    /** Reads ca.crt, NAME.crt and NAME.key from a folder with several certificates. */
    public static Certificates in(Path folder, String name) throws IOException {
        return new Certificates(folder, name, null).load();
    }

    /**
     * Reads ca.crt from a folder, and asks a key manager for the key and its chain, at each handshake and for each seal.
     * So the manager may change its key while the program runs, and the key may be one that cannot leave its device.
     *
     * <p>If the device fails, a call is tried again until its deadline, and ends with NOT_SENT unless an attempt was sent before.
     * A seal is made in the caller's thread, so a driver that hangs holds the call beyond its deadline.
     */
    public static Certificates in(Path folder, X509KeyManager keys) throws IOException {
        return new Certificates(folder, null, Objects.requireNonNull(keys, "keys")).load();
    }

    /** Takes a key and its chain from elsewhere, such as a key store. The key may be one that cannot leave its device. */
    public static Certificates of(PrivateKey key, List<X509Certificate> chain, List<X509Certificate> authorities)
            throws IOException, GeneralSecurityException {
        if (chain.isEmpty()) throw new CertificateException("a certificate is missing");
        String algorithm = chain.get(0).getPublicKey().getAlgorithm();
        // Bouncy Castle calls its keys ECDSA, and Java's TLS only takes them under the name EC.
        boolean isMisnamed = !algorithm.equals(key.getAlgorithm()) && "PKCS#8".equals(key.getFormat());
        PrivateKey usable = isMisnamed ? decode(algorithm, key.getEncoded()) : key;
        return of(new Identity.Signer(usable, chain.toArray(new X509Certificate[0])), authorities);
    }

    /** Like {@link #in(Path, X509KeyManager)}, but without files, and so without a list of revoked nodes. */
    public static Certificates of(X509KeyManager keys, List<X509Certificate> authorities) throws IOException, GeneralSecurityException {
        Certificates certificates = new Certificates(null, null, keys);
        certificates.identity = new Identity(keys, authorities, Collections.emptyList());
        return certificates;
    }

    private Certificates load() throws IOException {
        version = versionOfFiles();
        identity = read();
        return this;
    }

    /** The newest files that can be used. */
    synchronized Identity current() {
        String found = folder == null ? null : versionOfFiles();
        if (found != null && !found.equals(version)) {
            version = found;
            try {
                identity = read();
            } catch (IOException damaged) {
                Retry.LOG.warning(damaged.getMessage() + "; the former ones stay in use");
            }
        }
        return identity;
    }

    private String versionOfFiles() {
        Stream<String> pair = keys == null ? Stream.of(name + ".crt", name + ".key") : Stream.empty();
        return Stream.concat(pair, Stream.of("ca.crt", "ca.crl")).map(file -> folder.resolve(file).toFile())
            .map(file -> file.lastModified() + "/" + file.length()).collect(Collectors.joining(" "));
    }

    private Identity read() throws IOException {
        try {
            X509KeyManager own = keys == null ? pair() : keys;
            Collection<? extends CRL> revoked = Files.exists(folder.resolve("ca.crl"))
                ? CertificateFactory.getInstance("X.509").generateCRLs(open("ca.crl")) : Collections.emptyList();
            return new Identity(own, certificates("ca.crt"), revoked);
        } catch (IOException | GeneralSecurityException | IllegalArgumentException problem) {
            throw unusable(folder, problem.getMessage(), problem);
        }
    }

    private X509KeyManager pair() throws IOException, GeneralSecurityException {
        X509Certificate[] chain = certificates(name + ".crt").toArray(new X509Certificate[0]);
        return new Identity.Signer(key(chain[0].getPublicKey().getAlgorithm()), chain);
    }

    private List<X509Certificate> certificates(String file) throws IOException {
        List<X509Certificate> found = new ArrayList<>();
        try {
            CertificateFactory.getInstance("X.509").generateCertificates(open(file)).forEach(it -> found.add((X509Certificate) it));
        } catch (GeneralSecurityException damaged) {
            throw new IOException(file + " is damaged: " + damaged.getMessage(), damaged);
        }
        if (found.isEmpty()) throw new IOException(file + " has no certificate");
        return found;
    }

    private PrivateKey key(String algorithm) throws IOException, GeneralSecurityException {
        String file = name + ".key";
        Matcher key = KEY.matcher(new String(bytes(file), StandardCharsets.US_ASCII));
        PosixFileAttributeView mode = Files.getFileAttributeView(folder.resolve(file), PosixFileAttributeView.class);
        if (mode != null && mode.readAttributes().permissions().contains(PosixFilePermission.OTHERS_READ)) {
            throw new IOException("every user of this machine can read " + file + ": give it mode 600, or 640 for a group");
        }
        if (!key.find()) throw new IOException(file + " is not PKCS #8 without a password: `openssl pkcs8 -topk8 -nocrypt` converts it");
        return decode(algorithm, Base64.getMimeDecoder().decode(key.group(1)));
    }

    private static PrivateKey decode(String algorithm, byte[] pkcs8) throws GeneralSecurityException {
        return KeyFactory.getInstance(algorithm).generatePrivate(new PKCS8EncodedKeySpec(pkcs8));
    }

    private byte[] bytes(String file) throws IOException {
        if (!Files.isReadable(folder.resolve(file))) throw new IOException(file + " is missing, or this user may not read it");
        return Files.readAllBytes(folder.resolve(file));
    }

    /** Skips a byte order mark, as editors on Windows write it. */
    private InputStream open(String file) throws IOException {
        byte[] bytes = bytes(file);
        int mark = bytes.length > 3 && bytes[0] == (byte) 0xef ? 3 : 0;
        return new ByteArrayInputStream(bytes, mark, bytes.length - mark);
    }

    private static IOException unusable(Path folder, String problem, Throwable cause) {
        return new IOException("the certificates in " + folder + " cannot be used: " + problem, cause);
    }
}
