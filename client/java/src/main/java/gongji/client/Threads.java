package gongji.client;

import java.lang.reflect.Field;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.logging.Level;
import java.util.stream.Collectors;
import okhttp3.ConnectionPool;
import okhttp3.internal.http2.Http2Connection;

/** The threads of one client: those that run its calls, and those that OkHttp starts from them. */
final class Threads {
    /** The longest wait for their end. Nothing can end a thread that hangs in a DNS lookup or in a device's driver. */
    private static final long END_SECONDS = 10;

    // OkHttp keeps idle threads in two static pools for a minute, and has no API to end them. The jar's copy serves nobody else.
    static {
        keepNoIdleThreads(ConnectionPool.class, "executor");
        keepNoIdleThreads(Http2Connection.class, "listenerExecutor");
    }

    /** A thread inherits its context class loader, so this one marks them all. Java 8 would never free a ThreadGroup. */
    private final ClassLoader mark = new ClassLoader(Thread.currentThread().getContextClassLoader()) {};
    private final ExecutorService workers = Executors.newCachedThreadPool(work -> {
        Thread thread = new Thread(work, "gongji-client");
        thread.setDaemon(true);
        thread.setContextClassLoader(mark);
        return thread;
    });

    private static void keepNoIdleThreads(Class<?> owner, String name) {
        try {
            Field pool = owner.getDeclaredField(name);
            pool.setAccessible(true);
            ((ThreadPoolExecutor) pool.get(null)).setKeepAliveTime(0, TimeUnit.SECONDS);
        } catch (ReflectiveOperationException | SecurityException denied) {
            Retry.LOG.log(Level.WARNING, "idle threads of OkHttp will outlive their client by a minute", denied);
        }
    }

    /** Runs a step of an exchange. After {@link #close}, it ends the exchange instead. */
    <T> Future<T> start(Exchange exchange, Callable<T> step) throws Failure {
        try {
            return workers.submit(step);
        } catch (RejectedExecutionException closed) {
            throw exchange.abandon("the client is closed", null);
        }
    }

    /** Runs work for which no call waits. After {@link #close}, the work fails at once, so this thread does it. */
    void start(Runnable work) {
        try {
            workers.execute(work);
        } catch (RejectedExecutionException closed) {
            work.run();
        }
    }

    /**
     * Waits for the end of all threads. It hangs up again and again, because a call that is ending still holds its connection.
     * An interrupt is kept for the caller.
     */
    void close(Runnable hangUp) {
        workers.shutdown();
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(END_SECONDS);
        boolean wasInterrupted = false;
        while (!workers.isTerminated() || !alive().isEmpty()) {
            List<Thread> left = alive();
            if (System.nanoTime() - end > 0) {
                Retry.LOG.warning("the client is closed, but these threads have not ended: " + left);
                break;
            }
            hangUp.run();
            // The thread that evicts idle connections sleeps for minutes. It ends when it wakes up to an empty pool.
            left.stream().filter(thread -> thread.getName().equals("OkHttp ConnectionPool")).forEach(Thread::interrupt);
            try {
                Thread.sleep(1);
            } catch (InterruptedException interrupt) {
                wasInterrupted = true;
            }
        }
        if (wasInterrupted) Thread.currentThread().interrupt();
    }

    private List<Thread> alive() {
        ThreadGroup root = Thread.currentThread().getThreadGroup();
        while (root.getParent() != null) root = root.getParent();
        Thread[] all = new Thread[2 * root.activeCount()];
        return Arrays.stream(all, 0, root.enumerate(all)).filter(thread -> thread.getContextClassLoader() == mark)
            .collect(Collectors.toList());
    }
}
