package gongji.client;

import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.LocalDate;
import java.util.function.BiConsumer;

/**
 * A platform's own settlements, to which {@link Platform} brings the ledger. Read them on the connection that you are given: it sees all that
 * is committed, and nothing else. The issuer is the institution's code, or for a premium the province's two digits.
 */
public interface Settlements {
    /** The ledger's aid that stands in a settlement now. It is zero or null if the settlement is cancelled, or does not exist. */
    BigDecimal aid(Connection connection, String issuer, String setlId) throws SQLException;

    /**
     * Names the issuer and the {@code setl_id} of each settlement that was made, cancelled, refunded or reversed on a day, by Beijing time.
     * Leave out those that have never had aid, if you can tell.
     */
    void changedOn(Connection connection, LocalDate day, BiConsumer<String, String> bills) throws SQLException;
}
