import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.FieldNamingPolicy;
import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.JsonParseException;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpsServer;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.Reader;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Paths;
import java.sql.SQLException;
import java.util.Locale;
import java.util.Properties;
import java.util.concurrent.Executors;

/** Offers the four calls over HTTP with mutual TLS: java Server book.properties */
public final class Server {
    /** As many as the bridge has connections. */
    private static final int THREADS = 128;
    private static final Gson JSON =
        new GsonBuilder().setFieldNamingPolicy(FieldNamingPolicy.LOWER_CASE_WITH_UNDERSCORES).create();

    private Server() {}

    public static void main(String[] arguments) throws Exception {
        if (arguments.length != 1) {
            System.err.println("usage: java Server SETTINGS");
            System.exit(2);
        }
        Properties settings = new Properties();
        try (Reader file = Files.newBufferedReader(Paths.get(arguments[0]))) {
            settings.load(file);
        }
        // Without TCP_NODELAY, each answer waits 40 ms. Without idle connections, each call needs a handshake.
        System.setProperty("sun.net.httpserver.nodelay", "true");
        System.setProperty("sun.net.httpserver.maxIdleConnections", "1024");
        System.setProperty("sun.net.httpserver.idleInterval", "300");
        System.setProperty("sun.net.httpserver.maxReqTime", "10");

        Database database = new Database(settings);
        // Wrong settings end the program here.
        database.transaction(connection -> null);
        int port = Integer.parseInt(settings.getProperty("port"));
        HttpsServer server = HttpsServer.create(new InetSocketAddress(settings.getProperty("host"), port), THREADS);
        server.setHttpsConfigurator(MutualTls.configurator(settings));
        server.setExecutor(Executors.newFixedThreadPool(THREADS));
        for (Book.Action action : Book.Action.values()) {
            String path = "/gongji/" + action.name().toLowerCase(Locale.ROOT);
            server.createContext(path, exchange -> handle(exchange, database, action));
        }
        server.start();
        System.out.println("ready port=" + server.getAddress().getPort());
    }

    private static void handle(HttpExchange exchange, Database database, Book.Action action) throws IOException {
        try {
            Book.Call call = JSON.fromJson(new InputStreamReader(exchange.getRequestBody(), UTF_8), Book.Call.class);
            if (!exchange.getRequestMethod().equals("POST") || call == null || !call.isValid()) {
                send(exchange, 400, "{}");
                return;
            }
            call.area = exchange.getRequestHeaders().getFirst("Gongji-Area");
            Book.Answer answer = database.transaction(connection -> Book.decide(connection, action, call));
            send(exchange, 200, JSON.toJson(answer));
        } catch (JsonParseException malformed) {
            send(exchange, 400, "{}");
        } catch (SQLException error) {
            // An error is never a refusal: the bridge repeats the call. Its message may name a person, so it is not logged.
            System.err.println(action + " failed: SQLSTATE " + error.getSQLState() + ", code " + error.getErrorCode());
            send(exchange, 503, "{}");
        } catch (InterruptedException | RuntimeException error) {
            System.err.println(action + " failed: " + error.getClass().getName());
            send(exchange, 500, "{}");
        } finally {
            exchange.close();
        }
    }

    private static void send(HttpExchange exchange, int status, String json) throws IOException {
        byte[] body = json.getBytes(UTF_8);
        exchange.getResponseHeaders().set("Content-Type", "application/json");
        exchange.sendResponseHeaders(status, body.length);
        exchange.getResponseBody().write(body);
    }
}
