package gongji.client;

import java.io.FilterInputStream;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.net.SocketAddress;
import java.net.SocketException;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicLong;
import javax.net.ssl.SSLSocket;

/** A socket with TLS that counts the node's signs of life. It has no time limits: closing it ends every wait at once. */
final class Wire extends Socket {
    private final Certificates certificates;
    private final AtomicLong heard;
    private final Socket tcp = new Socket(Proxy.NO_PROXY);
    private final CompletableFuture<Void> greeting = new CompletableFuture<>();
    private volatile Socket secured = tcp;
    /** The cluster that the node has named, or null. Another node may answer on the next connection. */
    volatile Cluster cluster;

    Wire(Certificates certificates, AtomicLong heard) {
        this.certificates = certificates;
        this.heard = heard;
    }

    @Override
    public void connect(SocketAddress address, int timeout) throws IOException {
        tcp.setTcpNoDelay(true);
        tcp.connect(address, timeout);
        if (certificates == null) return;
        InetSocketAddress node = (InetSocketAddress) address;
        SSLSocket tls = (SSLSocket) certificates.current().sockets.createSocket(tcp, node.getHostString(), node.getPort(), true);
        tls.setEnabledProtocols(
            Arrays.stream(tls.getSupportedProtocols()).filter(name -> name.matches("TLSv1\\.[23]")).toArray(String[]::new));
        try {
            tls.startHandshake();
        } catch (IOException broken) {
            // A node that refuses the certificate may hang up while Java still writes, and Java then never reads its alert.
            Throwable cause = broken.getCause() == null ? broken : broken.getCause();
            boolean wasClosedHere = greeting.isDone();
            throw cause instanceof SocketException && !wasClosedHere ? notAccepted(cause) : broken;
        }
        heard.incrementAndGet();
        secured = tls;
    }

    /** Waits for the node's first bytes. In TLS 1.3, a node refuses a certificate only after the handshake. */
    void awaitGreeting() throws IOException {
        try {
            greeting.join();
        } catch (CompletionException refused) {
            // Otherwise the pool may offer this connection again, although the certificate was renewed since.
            close();
            throw notAccepted(refused.getCause());
        }
    }

    private static IOException notAccepted(Throwable cause) {
        return new IOException("the node has not accepted the connection: " + cause.getMessage(), cause);
    }

    @Override
    public InputStream getInputStream() throws IOException {
        return new FilterInputStream(secured.getInputStream()) {
            @Override
            public int read(byte[] bytes, int offset, int length) throws IOException {
                try {
                    int count = in.read(bytes, offset, length);
                    if (count > 0) {
                        heard.incrementAndGet();
                        greeting.complete(null);
                    }
                    return count;
                } catch (IOException broken) {
                    greeting.completeExceptionally(broken);
                    throw broken;
                }
            }

            @Override
            public void close() {
                Wire.this.close();
            }
        };
    }

    @Override
    public OutputStream getOutputStream() throws IOException {
        return new FilterOutputStream(secured.getOutputStream()) {
            @Override
            public void write(byte[] bytes, int offset, int length) throws IOException {
                out.write(bytes, offset, length);
            }

            @Override
            public void close() {
                Wire.this.close();
            }
        };
    }

    @Override
    public void setSoTimeout(int timeout) {}

    @Override
    public boolean isClosed() {
        return tcp.isClosed();
    }

    /** Says no goodbye in TLS, because that can wait for a frozen node. */
    @Override
    public void close() {
        greeting.completeExceptionally(new IOException("it was closed"));
        try {
            tcp.close();
        } catch (IOException ignored) {
            // The socket is of no more use either way.
        }
    }
}
