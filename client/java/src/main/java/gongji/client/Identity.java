package gongji.client;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.Signature;
import java.security.cert.CRL;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.security.interfaces.ECKey;
import java.util.Collection;
import java.util.List;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509TrustManager;

/** A key with its certificate, and the authorities that it trusts. */
final class Identity {
    final List<X509Certificate> chain;
    final SSLSocketFactory sockets;
    private final PrivateKey key;

    Identity(PrivateKey key, List<X509Certificate> chain, List<X509Certificate> authorities, Collection<? extends CRL> revoked)
            throws IOException, GeneralSecurityException {
        if (chain.isEmpty() || authorities.isEmpty()) throw new CertificateException("a certificate is missing");
        this.key = key;
        this.chain = chain;
        byte[] text = "gongji/pair".getBytes(StandardCharsets.US_ASCII);
        Signature check = Signature.getInstance(algorithm());
        check.initVerify(chain.get(0).getPublicKey());
        check.update(text);
        if (!check.verify(sign(text))) throw new CertificateException("the certificate belongs to another key");

        KeyStore own = KeyStore.getInstance("JKS"), trusted = KeyStore.getInstance("JKS");
        own.load(null, null);
        trusted.load(null, null);
        own.setKeyEntry("client", key, new char[0], chain.toArray(new X509Certificate[0]));
        for (X509Certificate authority : authorities) trusted.setCertificateEntry("ca" + trusted.size(), authority);
        KeyManagerFactory keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        keys.init(own, new char[0]);
        TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
        trust.init(trusted);
        String nodes = nameOf(chain.get(0)).replaceFirst("(spiffe://[^/]*).*", "$1/node/");
        SSLContext context = SSLContext.getInstance("TLS");
        TrustManager nodesOnly = new NodesOnly((X509TrustManager) trust.getTrustManagers()[0], nodes, revoked);
        context.init(keys.getKeyManagers(), new TrustManager[] {nodesOnly}, null);
        sockets = context.getSocketFactory();
    }

    byte[] sign(byte[] text) throws GeneralSecurityException {
        Signature signature = Signature.getInstance(algorithm());
        signature.initSign(key);
        signature.update(text);
        return signature.sign();
    }

    private String algorithm() {
        if (key instanceof ECKey) return ((ECKey) key).getParams().getOrder().bitLength() > 256 ? "SHA384withECDSA" : "SHA256withECDSA";
        return key.getAlgorithm().equals("RSA") ? "SHA256withRSA" : "Ed25519";
    }

    /** The first name in a certificate, such as spiffe://gongji/node/32000001. */
    private static String nameOf(X509Certificate certificate) throws CertificateException {
        Collection<List<?>> names = certificate.getSubjectAlternativeNames();
        if (names != null) {
            for (List<?> name : names) {
                if (name.get(0).equals(6) && name.get(1).toString().startsWith("spiffe://")) return name.get(1).toString();
            }
        }
        throw new CertificateException("the certificate of " + certificate.getSubjectX500Principal() + " has no name in a ledger");
    }

    /** Accepts the nodes of this ledger at any address, and nobody else who has a certificate of their authority. */
    private static final class NodesOnly implements X509TrustManager {
        private final X509TrustManager authorities;
        private final String nodes;
        private final Collection<? extends CRL> revoked;

        NodesOnly(X509TrustManager authorities, String nodes, Collection<? extends CRL> revoked) {
            this.authorities = authorities;
            this.nodes = nodes;
            this.revoked = revoked;
        }

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String kind) throws CertificateException {
            authorities.checkServerTrusted(chain, kind);
            String name = nameOf(chain[0]);
            if (!name.startsWith(nodes)) throw new CertificateException(name + " answers there, which is not a node of this ledger");
            for (X509Certificate certificate : chain) {
                if (revoked.stream().anyMatch(list -> list.isRevoked(certificate))) {
                    throw new CertificateException("the certificate of " + name + " is revoked");
                }
            }
        }

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String kind) throws CertificateException {
            throw new CertificateException("a client accepts no connections");
        }

        @Override
        public X509Certificate[] getAcceptedIssuers() {
            return authorities.getAcceptedIssuers();
        }
    }
}
