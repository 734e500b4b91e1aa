import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;

/** The four calls of the bridge. Each is one transaction, in which one account is locked. Amounts are fen. */
final class Book {
    enum Action { FREEZE, SPEND, GIVE_BACK, UNFREEZE }

    enum Result { OK, VERSION_DIFFERS, BALANCE_EXCEEDED, BELOW_FLOOR, ACCOUNT_UNKNOWN, ACCOUNT_BLOCKED, OTHER }

    static final class Call {
        String person;
        Long amount;
        String reference;
        Boolean isApplication;
        String expectedVersion;
        String version;
        // From the header Gongji-Area, which only applications have.
        transient String area;

        boolean isValid() {
            return person != null && amount != null && amount >= 0 && reference != null && isApplication != null
                && expectedVersion != null && version != null;
        }
    }

    static final class Account {
        long balance;
        long frozen;
        long spent;
        String version;
        // Here, a row has one id. If yours can have several, answer with the key of the row, not with the id in the call.
        String accountId;
        // Transient fields are left out of the answer.
        transient long minimum;
        transient boolean blocked;
        transient String area;
    }

    static final class Answer {
        final Result result;
        final Account account;

        Answer(Result result, Account account) {
            this.result = result;
            this.account = account;
        }
    }

    private Book() {}

    /** Decides a call. The caller commits the transaction before it sends the answer. */
    static Answer decide(Connection database, Action action, Call call) throws SQLException {
        Account account = lock(database, call.person);
        if (account == null) {
            return new Answer(Result.ACCOUNT_UNKNOWN, null);
        }
        if (wasDone(database, call)) {
            return new Answer(Result.OK, account);
        }
        if (!account.version.equals(call.expectedVersion)) {
            return new Answer(Result.VERSION_DIFFERS, account);
        }
        Result result = check(account, action, call);
        if (result == Result.OK) {
            change(account, action, call);
            store(database, account, action, call);
        }
        return new Answer(result, account);
    }

    private static Result check(Account account, Action action, Call call) {
        switch (action) {
            case FREEZE:
                long left = account.balance - account.frozen - call.amount;
                // A block and the floor stop only new quotas. Other freezes are for money that the ledger has already.
                if (call.isApplication && account.blocked) {
                    return Result.ACCOUNT_BLOCKED;
                }
                // No city may give the money of another city's insured.
                if (call.area != null && account.area != null && !call.area.equals(account.area)) {
                    return Result.OTHER;
                }
                if (left < 0) {
                    return Result.BALANCE_EXCEEDED;
                }
                return call.isApplication && left < account.minimum ? Result.BELOW_FLOOR : Result.OK;
            case SPEND:
            case UNFREEZE:
                return account.frozen < call.amount ? Result.BALANCE_EXCEEDED : Result.OK;
            default:
                return Result.OK;
        }
    }

    private static void change(Account account, Action action, Call call) {
        boolean addsFrozen = action == Action.FREEZE || action == Action.GIVE_BACK;
        long difference = addsFrozen ? call.amount : -call.amount;
        account.frozen = Math.addExact(account.frozen, difference);
        if (action == Action.SPEND || action == Action.GIVE_BACK) {
            account.balance = Math.addExact(account.balance, difference);
            account.spent = Math.subtractExact(account.spent, difference);
        }
        account.version = call.version;
    }

    /** Locks an account until the transaction ends. Returns null if the person has none. */
    private static Account lock(Connection database, String person) throws SQLException {
        String sql = "SELECT person, balance, frozen, spent, version, minimum, blocked, area FROM accounts WHERE person = ? FOR UPDATE";
        try (PreparedStatement statement = Database.prepare(database, sql, person);
                ResultSet row = statement.executeQuery()) {
            if (!row.next()) {
                return null;
            }
            Account account = new Account();
            account.accountId = row.getString("person");
            account.balance = row.getLong("balance");
            account.frozen = row.getLong("frozen");
            account.spent = row.getLong("spent");
            account.version = row.getString("version");
            account.minimum = row.getLong("minimum");
            account.blocked = row.getBoolean("blocked");
            account.area = row.getString("area");
            return account;
        }
    }

    private static boolean wasDone(Connection database, Call call) throws SQLException {
        String sql = "SELECT 1 FROM entries WHERE person = ? AND reference = ?";
        try (PreparedStatement statement = Database.prepare(database, sql, call.person, call.reference);
                ResultSet row = statement.executeQuery()) {
            return row.next();
        }
    }

    private static void store(Connection database, Account account, Action action, Call call) throws SQLException {
        Database.update(database, "UPDATE accounts SET balance = ?, frozen = ?, spent = ?, version = ? WHERE person = ?",
            account.balance, account.frozen, account.spent, account.version, call.person);
        Database.update(database, "INSERT INTO entries (person, reference, action, amount) VALUES (?, ?, ?, ?)",
            call.person, call.reference, action.name(), call.amount);
    }
}
