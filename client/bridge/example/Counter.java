import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.Reader;
import java.math.BigDecimal;
import java.nio.file.Files;
import java.nio.file.Paths;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Arrays;
import java.util.Properties;
import java.util.UUID;

/**
 * Stands for the province's own programs, in rehearsals and tests: java Counter book.properties pay PERSON 12.50
 * Without an order, it reads one from each line of its input. It answers OK, REFUSED or UNKNOWN.
 */
public final class Counter {
    private enum Outcome { OK, REFUSED, UNKNOWN }

    private static final String USAGE = "usage: java Counter SETTINGS [pay|credit PERSON YUAN]";

    private Counter() {}

    /** A payment never takes frozen money. Every program that lowers a balance needs this condition. */
    private static boolean pay(Connection database, String person, long fen) throws SQLException {
        String sql = "UPDATE accounts SET balance = balance - ? WHERE person = ? AND balance - frozen >= ? AND NOT blocked";
        return Database.update(database, sql, fen, person, fen) == 1 && record(database, person, "PAY", fen);
    }

    private static boolean credit(Connection database, String person, long fen) throws SQLException {
        String sql = "UPDATE accounts SET balance = balance + ? WHERE person = ?";
        return Database.update(database, sql, fen, person) == 1 && record(database, person, "CREDIT", fen);
    }

    private static boolean record(Connection database, String person, String action, long fen) throws SQLException {
        String sql = "INSERT INTO entries (person, reference, action, amount) VALUES (?, ?, ?, ?)";
        return Database.update(database, sql, person, UUID.randomUUID().toString(), action, fen) == 1;
    }

    private static Outcome run(Database database, String[] order) throws InterruptedException {
        if (order.length != 3 || !order[0].matches("pay|credit") || !order[2].matches("\\d{1,12}(\\.\\d\\d?)?")) {
            System.err.println(USAGE);
            System.exit(2);
        }
        String person = order[1];
        long fen = new BigDecimal(order[2]).movePointRight(2).longValueExact();
        try {
            boolean isDone = database.transaction(
                connection -> order[0].equals("pay") ? pay(connection, person, fen) : credit(connection, person, fen));
            return isDone ? Outcome.OK : Outcome.REFUSED;
        } catch (SQLException error) {
            System.err.println(order[0] + " failed: SQLSTATE " + error.getSQLState() + ", code " + error.getErrorCode());
            return Outcome.UNKNOWN;
        }
    }

    public static void main(String[] arguments) throws Exception {
        if (arguments.length == 0) {
            System.err.println(USAGE);
            System.exit(2);
        }
        Properties settings = new Properties();
        try (Reader file = Files.newBufferedReader(Paths.get(arguments[0]))) {
            settings.load(file);
        }
        Database database = new Database(settings);
        if (arguments.length > 1) {
            Outcome outcome = run(database, Arrays.copyOfRange(arguments, 1, arguments.length));
            System.out.println(outcome);
            System.exit(outcome == Outcome.OK ? 0 : 1);
        }
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            System.out.println(run(database, line.split(" ")));
        }
    }
}
