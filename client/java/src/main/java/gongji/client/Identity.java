package gongji.client;

import java.io.IOException;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.KeyException;
import java.security.KeyStore;
import java.security.Principal;
import java.security.PrivateKey;
import java.security.ProviderException;
import java.security.PublicKey;
import java.security.Signature;
import java.security.SignatureException;
import java.security.cert.CRL;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.security.interfaces.ECKey;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509KeyManager;
import javax.net.ssl.X509TrustManager;

/** The source of a client's key, and the authorities that it trusts. The key is only used, never read, so it may be in a device. */
final class Identity {
    private static final String[] KEY_TYPES = {"EC", "RSA", "EdDSA"};

    final SSLSocketFactory sockets;
    private final X509KeyManager keys;
    private final Principal[] issuers;

    Identity(X509KeyManager keys, List<X509Certificate> authorities, Collection<? extends CRL> revoked)
            throws IOException, GeneralSecurityException {
        if (authorities.isEmpty()) throw new CertificateException("a certificate is missing");
        this.keys = keys;
        issuers = authorities.stream().map(X509Certificate::getSubjectX500Principal).toArray(Principal[]::new);
        Signer own = signer();
        own.checkPair();

        KeyStore trusted = KeyStore.getInstance("JKS");
        trusted.load(null, null);
        for (X509Certificate authority : authorities) trusted.setCertificateEntry("ca" + trusted.size(), authority);
        TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
        trust.init(trusted);
        String nodes = nameOf(own.chain[0]).replaceFirst("(spiffe://[^/]*).*", "$1/node/");
        SSLContext context = SSLContext.getInstance("TLS");
        TrustManager nodesOnly = new NodesOnly((X509TrustManager) trust.getTrustManagers()[0], nodes, revoked);
        context.init(new KeyManager[] {keys}, new TrustManager[] {nodesOnly}, null);
        sockets = context.getSocketFactory();
    }

    /** The key manager's present choice. */
    Signer signer() throws GeneralSecurityException {
        try {
            String alias = keys.chooseClientAlias(KEY_TYPES, issuers, null);
            // A province's own authority need not be among those of the nodes.
            if (alias == null) alias = keys.chooseClientAlias(KEY_TYPES, null, null);
            if (alias == null) throw new KeyException("the key manager has no key of the types " + Arrays.toString(KEY_TYPES));
            return new Signer(keys.getPrivateKey(alias), keys.getCertificateChain(alias));
        } catch (ProviderException device) {
            throw new KeyException("the key's device has failed: " + device.getMessage(), device);
        }
    }

    /** A key with its certificates. It is also a key manager that has only this key. */
    static final class Signer implements X509KeyManager {
        private static final String ALIAS = "client";

        final X509Certificate[] chain;
        private final PrivateKey key;

        Signer(PrivateKey key, X509Certificate[] chain) throws GeneralSecurityException {
            if (key == null) throw new KeyException("the key is missing");
            if (chain == null || chain.length == 0) throw new CertificateException("a certificate is missing");
            this.key = key;
            this.chain = chain;
        }

        byte[] sign(byte[] text) throws GeneralSecurityException {
            try {
                // Java takes the first provider that can use the key.
                Signature signature = Signature.getInstance(algorithm());
                signature.initSign(key);
                signature.update(text);
                return signature.sign();
            } catch (ProviderException device) {
                throw new SignatureException("the key's device has failed: " + device.getMessage(), device);
            }
        }

        private void checkPair() throws GeneralSecurityException {
            byte[] text = "gongji/pair".getBytes(StandardCharsets.US_ASCII);
            Signature check = Signature.getInstance(algorithm());
            check.initVerify(chain[0].getPublicKey());
            check.update(text);
            if (!check.verify(sign(text))) throw new CertificateException("the certificate belongs to another key");
        }

        /** Follows from the certificate, because a key in a device need not tell its curve. */
        private String algorithm() {
            PublicKey certified = chain[0].getPublicKey();
            if (certified instanceof ECKey) {
                return ((ECKey) certified).getParams().getOrder().bitLength() > 256 ? "SHA384withECDSA" : "SHA256withECDSA";
            }
            return certified.getAlgorithm().equals("RSA") ? "SHA256withRSA" : "Ed25519";
        }

        @Override
        public String chooseClientAlias(String[] types, Principal[] issuers, Socket socket) {
            return Arrays.asList(types).contains(chain[0].getPublicKey().getAlgorithm()) ? ALIAS : null;
        }

        @Override
        public String[] getClientAliases(String type, Principal[] issuers) {
            return chooseClientAlias(new String[] {type}, issuers, null) == null ? null : new String[] {ALIAS};
        }

        @Override
        public String chooseServerAlias(String type, Principal[] issuers, Socket socket) {
            return null;
        }

        @Override
        public String[] getServerAliases(String type, Principal[] issuers) {
            return null;
        }

        @Override
        public X509Certificate[] getCertificateChain(String alias) {
            return chain.clone();
        }

        @Override
        public PrivateKey getPrivateKey(String alias) {
            return key;
        }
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
