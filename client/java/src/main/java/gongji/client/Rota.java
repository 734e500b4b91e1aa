package gongji.client;

import java.util.concurrent.atomic.AtomicInteger;

/** Remembers the node that is tried first. All calls of a client share it. */
final class Rota {
    final int size;
    private final AtomicInteger preferred = new AtomicInteger();
    /** True once the client is closed. */
    volatile boolean isClosed;

    Rota(int size) {
        this.size = size;
    }

    int preferred() {
        return preferred.get();
    }

    /** Prefers a node that has answered. */
    void stayWith(int node) {
        preferred.set(node);
    }

    /** Prefers the next node, unless another call has already done so. */
    void leave(int node) {
        preferred.compareAndSet(node, (node + 1) % size);
    }
}
