import gongji.client.*;
import gongji.v1.ForecastRequest;
import gongji.v1.Premium;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.math.BigDecimal;
import java.nio.file.Paths;
import java.sql.*;
import java.time.*;
import java.util.*;
import java.util.function.BiConsumer;
import org.h2.jdbcx.JdbcDataSource;

/** A province's platform on the library's class. It works on each line of its input in one transaction, and prints one line. */
public class Claims implements Settlements {
    private static final String HOSPITAL = "H41010000001";
    private static final ZoneOffset BEIJING = ZoneOffset.ofHours(8);
    /** The calls that have waited for the leader since the last line `trips`. */
    private static final List<String> TRIPS = new ArrayList<>();
    private static final JdbcDataSource DATABASE = new JdbcDataSource();
    private static Client ledger;
    private static Platform platform;
    private static PersonKey key;
    private static Connection transaction;
    private static boolean holdsCommit;

    public static void main(String[] args) throws Exception {
        DATABASE.setURL("jdbc:h2:mem:claims");
        transaction = DATABASE.getConnection();
        for (String statement : Platform.SCHEMA) sql(statement);
        sql("CREATE TABLE tills (setl_id VARCHAR PRIMARY KEY, number VARCHAR, certno VARCHAR, kind VARCHAR, share NUMERIC(15, 2), "
            + "aid NUMERIC(15, 2), last_share NUMERIC(15, 2), last_aid NUMERIC(15, 2))");
        transaction.setAutoCommit(false);
        try (Client client = Client.of(System.getenv("GONGJI_ADDR"), Certificates.in(Paths.get(System.getenv("GONGJI_CERTS"))))) {
            ledger = client;
            useKey(System.getenv("GONGJI_PERSON_KEY"));
            platform.resend();
            for (Scanner input = new Scanner(System.in); input.hasNextLine(); ) {
                List<String> answers = new ArrayList<>();
                for (String message : input.nextLine().split("; ")) answers.add(serve(message.split(" ")).toString());
                if (!holdsCommit) transaction.commit();
                System.out.println(String.join("; ", answers));
            }
        }
    }

    private static String useKey(String file) throws Exception {
        key = PersonKey.read(Paths.get(file));
        platform = new Platform(noting(ledger), key, DATABASE, new Claims());
        return key.fingerprint();
    }

    @Override
    public BigDecimal aid(Connection connection, String issuer, String setlId) throws SQLException {
        return new BigDecimal(sql(connection, "SELECT COALESCE(SUM(aid), 0) FROM tills WHERE setl_id = ?", setlId));
    }

    @Override
    public void changedOn(Connection connection, LocalDate day, BiConsumer<String, String> bills) throws SQLException {
        try (Statement statement = connection.createStatement(); ResultSet all = statement.executeQuery("SELECT kind, setl_id FROM tills")) {
            while (all.next()) bills.accept(all.getString(1).equals("premium") ? "41" : HOSPITAL, all.getString(2));
        }
    }

    /** Notes the trips of a client, and of all that are made from it. */
    private static LedgerClient noting(LedgerClient client) {
        return (LedgerClient) Proxy.newProxyInstance(Claims.class.getClassLoader(), new Class<?>[] {LedgerClient.class}, (proxy, method, arguments) -> {
            String name = method.getName();
            boolean isLocal = method.getReturnType() == LedgerClient.class || name.equals("prepare") || name.equals("checkDonors")
                || name.equals("forecast") && ((ForecastRequest) arguments[0]).getConsistency().hasLocal();
            if (!isLocal) TRIPS.add(name);
            try {
                Object result = method.invoke(client, arguments);
                return result instanceof LedgerClient ? noting((LedgerClient) result) : result;
            } catch (InvocationTargetException failure) {
                throw failure.getCause();
            }
        });
    }

    /** A message about a bill has its action, the bill's number, the patient's identity number, and maybe an amount. */
    private static Object serve(String[] words) throws Exception {
        switch (words[0]) {
            case "settle":
            case "admit":
            case "premium":
                BigDecimal share = new BigDecimal(words[3]);
                BigDecimal aid = platform.settle(transaction, bill(words[0], words), share).getAmount();
                sql("INSERT INTO tills VALUES (?, ?, ?, ?, ?, ?, 0, 0)", words[1], Bills.number(words[1]), words[2], words[0], share, aid);
                return aid.setScale(2);
            case "cancel":
                return change(words, "share = 0, aid = 0");
            case "refund":
                return change(words, "share = share - " + words[3] + ", aid = LEAST(aid, share - " + words[3] + ")");
            case "reverse":
                return change(words, "share = last_share, aid = last_aid");
            case "cancel-silently":
                return sql("UPDATE tills SET share = 0, aid = 0 WHERE setl_id = ?", words[1]);
            case "dry-run":
                return platform.dryRun(bill("settle", words), new BigDecimal(words[3])).getAmount().setScale(2);
            case "key":
                return useKey(words[1]);
            case "trips":
                String trips = TRIPS.toString();
                TRIPS.clear();
                return trips;
            case "rollback":
                transaction.rollback();
                return "undone";
            case "hold-commit":
            case "commit":
                holdsCommit = words[0].equals("hold-commit");
                return holdsCommit;
            case "backdate":
                return sql("UPDATE gongji_bills SET changed = changed - ? WHERE setl_id = ?", Duration.ofDays(2).toMillis(), words[1]);
            case "timer":
                // The rows are ten seconds old at once.
                try (Connection own = DATABASE.getConnection()) {
                    sql(own, "UPDATE gongji_bills SET changed = LEAST(changed, ?)", System.currentTimeMillis() - 10_000);
                }
                platform.resend();
                return sql("SELECT COUNT(unsent_since) FROM gongji_bills");
            case "sql":
                return sql(String.join(" ", Arrays.copyOfRange(words, 1, words.length)));
            case "night":
                return platform.reconcile("41", LocalDate.now(BEIJING), premium -> {});
            default:
                return sql("CALL CSVWRITE(?, ?)", words[1], "SELECT tills.setl_id, certno, share, aid, "
                    + "unsent_since IS NOT NULL AS unsent FROM tills LEFT JOIN gongji_bills ON bill = number");
        }
    }

    private static Object change(String[] words, String assignments) throws Exception {
        sql("UPDATE tills SET last_share = share, last_aid = aid, " + assignments + " WHERE setl_id = ?", words[1]);
        Bill bill = bill(sql("SELECT kind FROM tills WHERE setl_id = ?", words[1]), words);
        try {
            platform.change(transaction, bill, new BigDecimal(sql("SELECT aid FROM tills WHERE setl_id = ?", words[1])));
            return "DONE";
        } catch (PlatformException failure) {
            transaction.rollback();
            return failure.getKind();
        }
    }

    private static Bill bill(String kind, String[] words) throws InvalidDocumentException {
        String person = key.person("01", words[2]);
        if (!kind.equals("premium")) return Bill.of(HOSPITAL, words[1], person, kind.equals("admit") ? "21" : "11");
        return Bill.premium("410100", words[1], person, Premium.PREMIUM_RESIDENT, Year.now(BEIJING).getValue());
    }

    /** Returns the first cell of a query, or the number of changed rows. */
    private static String sql(String text, Object... values) throws SQLException {
        return sql(transaction, text, values);
    }

    private static String sql(Connection connection, String text, Object... values) throws SQLException {
        try (PreparedStatement statement = connection.prepareStatement(text)) {
            for (int place = 0; place < values.length; place++) statement.setObject(place + 1, values[place]);
            if (!statement.execute()) return "" + statement.getUpdateCount();
            statement.getResultSet().next();
            return statement.getResultSet().getString(1);
        }
    }
}
