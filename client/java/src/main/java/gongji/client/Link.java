package gongji.client;

import java.io.IOException;
import java.net.InetAddress;
import java.net.Proxy;
import java.net.Socket;
import java.util.Collections;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import javax.net.SocketFactory;
import okhttp3.ConnectionPool;
import okhttp3.ConnectionSpec;
import okhttp3.HttpUrl;
import okhttp3.OkHttpClient;
import okhttp3.Protocol;

/** The HTTP/2 connection to one node. It is made when it is needed, and made again after it has broken. */
final class Link {
    final String address;
    final HttpUrl url;
    final OkHttpClient http;
    private final Certificates certificates;
    private final Set<Wire> wires = ConcurrentHashMap.newKeySet();
    private final AtomicLong heard = new AtomicLong();
    private volatile boolean isClosed;

    /** The pool must be this link's own. */
    Link(String address, Certificates certificates, ConnectionPool pool) {
        boolean isPlain = address.startsWith("http://");
        String place = address.replaceFirst("^https?://", "").replaceFirst("/$", "");
        url = place.matches("[^/@?#]+:\\d+") ? HttpUrl.parse("http://" + place) : null;
        if (url == null) throw new IllegalArgumentException("\"" + address + "\" is not an address like 10.32.0.5:7701");
        if (isPlain && !url.host().matches("localhost|::1|127(\\.\\d+){3}")) {
            throw new IllegalArgumentException(address + ": http:// is not encrypted, and only works for nodes on this machine");
        }
        if (!isPlain && certificates == null) throw new IllegalArgumentException(address + " needs certificates");
        this.address = address;
        this.certificates = isPlain ? null : certificates;
        // The wire has the TLS. OkHttp's own would need ALPN, which Java 8 has only from update 252 on.
        http = new OkHttpClient.Builder()
            .protocols(Collections.singletonList(Protocol.H2_PRIOR_KNOWLEDGE))
            .connectionSpecs(Collections.singletonList(ConnectionSpec.CLEARTEXT))
            .socketFactory(new Wires())
            .proxy(Proxy.NO_PROXY)
            .followRedirects(false)
            .retryOnConnectionFailure(false)
            .connectionPool(pool)
            // With any time limit, Okio would start a thread that outlives the client.
            .connectTimeout(0, TimeUnit.SECONDS)
            .writeTimeout(0, TimeUnit.SECONDS)
            .readTimeout(0, TimeUnit.SECONDS)
            .addNetworkInterceptor(Exchange::admit)
            .build();
    }

    /** A number that grows whenever bytes come from the node. */
    long heard() {
        return heard.get();
    }

    /** The cluster that the node has named on the present connection, or null. */
    Cluster cluster() {
        for (Wire wire : wires) {
            if (wire.cluster != null && !wire.isClosed()) return wire.cluster;
        }
        return null;
    }

    /** Ends the connection. The calls on it fail. */
    void hangUp() {
        wires.forEach(Wire::close);
        http.connectionPool().evictAll();
    }

    void close() {
        isClosed = true;
        hangUp();
    }

    private final class Wires extends SocketFactory {
        @Override
        public Socket createSocket() throws IOException {
            wires.removeIf(Wire::isClosed);
            Wire wire = new Wire(certificates, heard);
            wires.add(wire);
            if (!isClosed) return wire;
            wire.close();
            throw new IOException("the client is closed");
        }

        // OkHttp connects its sockets itself.
        @Override
        public Socket createSocket(String host, int port) {
            throw new UnsupportedOperationException();
        }

        @Override
        public Socket createSocket(String host, int port, InetAddress local, int localPort) {
            throw new UnsupportedOperationException();
        }

        @Override
        public Socket createSocket(InetAddress host, int port) {
            throw new UnsupportedOperationException();
        }

        @Override
        public Socket createSocket(InetAddress host, int port, InetAddress local, int localPort) {
            throw new UnsupportedOperationException();
        }
    }
}
