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
import org.h2.jdbcx.JdbcDataSource;

/** A province's platform on the library's class. It works on each line of its input in one transaction, and prints one line. */
public class Claims {
    private static final String HOSPITAL = "H41010000001";
    /** The calls that have waited for the leader since the last line `trips`. */
    private static final List<String> TRIPS = new ArrayList<>();
    private static Platform platform;
    private static PersonKey key;
    private static Connection transaction;

    public static void main(String[] args) throws Exception {
        JdbcDataSource database = new JdbcDataSource();
        database.setURL("jdbc:h2:mem:claims");
        transaction = database.getConnection();
        for (String statement : Platform.SCHEMA) sql(statement);
        sql("CREATE TABLE tills (setl_id VARCHAR, number VARCHAR, certno VARCHAR, share NUMERIC(15, 2), aid NUMERIC(15, 2), stands INT)");
        transaction.setAutoCommit(false);
        key = PersonKey.read(Paths.get(System.getenv("GONGJI_PERSON_KEY")));
        Certificates certificates = Certificates.in(Paths.get(System.getenv("GONGJI_CERTS")));
        String address = System.getenv("GONGJI_ADDR");
        try (Client own = Client.of(address, certificates); Client all = Client.of(address, certificates)) {
            platform = new Platform(noting(own), noting(all), database);
            platform.resend();
            for (Scanner input = new Scanner(System.in); input.hasNextLine(); ) {
                List<String> answers = new ArrayList<>();
                for (String message : input.nextLine().split("; ")) answers.add(serve(message.split(" ")).toString());
                transaction.commit();
                System.out.println(String.join("; ", answers));
            }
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

    private static Object serve(String[] words) throws Exception {
        switch (words[0]) {
            case "settle":
                BigDecimal share = new BigDecimal("300.00"), aid = platform.settle(transaction, bill(words), share);
                sql("INSERT INTO tills VALUES (?, ?, ?, ?, ?, 1)", words[1], Bills.number(words[1]), words[2], share, aid);
                return aid.setScale(2);
            case "cancel":
            case "reverse":
                int stands = words[0].equals("cancel") ? 0 : 1;
                BigDecimal wanted = new BigDecimal(sql("SELECT aid * " + stands + " FROM tills WHERE setl_id = ?", words[1]));
                Platform.Change change = platform.change(transaction, bill(words), wanted);
                if (change == Platform.Change.DONE) sql("UPDATE tills SET stands = ? WHERE setl_id = ?", stands, words[1]);
                return change;
            case "dry-run":
                return platform.dryRun(bill(words), new BigDecimal("300.00")).setScale(2);
            case "trips":
                String trips = TRIPS.toString();
                TRIPS.clear();
                return trips;
            case "rollback":
                transaction.rollback();
                return "undone";
            case "timer":
                platform.resend();
                return sql("SELECT COUNT(unsent_since) FROM gongji_bills");
            case "sql":
                return sql(String.join(" ", Arrays.copyOfRange(words, 1, words.length)));
            case "night":
                return platform.reconcile("41", LocalDate.parse(words[1]), premium -> {});
            default:
                return sql("CALL CSVWRITE(?, ?)", words[1], "SELECT setl_id, certno, share * stands AS share, tills.aid * stands AS aid, "
                    + "unsent_since IS NOT NULL AS unsent FROM tills LEFT JOIN gongji_bills ON bill = number");
        }
    }

    private static Bill bill(String[] words) throws InvalidDocumentException {
        String person = key.person("01", words[2]);
        if (!words[1].startsWith("premium")) return Bill.of(HOSPITAL, words[1], person, "11");
        return Bill.premium("410100", words[1], person, Premium.PREMIUM_RESIDENT, Year.now(ZoneOffset.ofHours(8)).getValue());
    }

    /** Returns the first cell of a query, or the number of changed rows. */
    private static String sql(String text, Object... values) throws SQLException {
        try (PreparedStatement statement = transaction.prepareStatement(text)) {
            for (int place = 0; place < values.length; place++) statement.setObject(place + 1, values[place]);
            if (!statement.execute()) return "" + statement.getUpdateCount();
            statement.getResultSet().next();
            return statement.getResultSet().getString(1);
        }
    }
}
