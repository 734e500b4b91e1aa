import gongji.client.*;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.sql.*;
import java.time.LocalDate;
import java.util.Arrays;
import java.util.concurrent.Callable;
import java.util.function.BiConsumer;
import javax.sql.DataSource;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.*;
import org.springframework.transaction.annotation.*;
import org.springframework.transaction.interceptor.TransactionInterceptor;

/** The settlements of a platform in Spring, with its transactions. */
public class Tills implements Settlements {
    public interface Transactions {
        <T> T plain(Callable<T> work) throws Exception;

        <T> T repeatable(Callable<T> work) throws Exception;

        <T> T serializable(Callable<T> work) throws Exception;

        <T> T readOnly(Callable<T> work) throws Exception;
    }

    public static class Service implements Transactions {
        @Transactional
        public <T> T plain(Callable<T> work) throws Exception {
            return work.call();
        }

        @Transactional(isolation = Isolation.REPEATABLE_READ)
        public <T> T repeatable(Callable<T> work) throws Exception {
            return work.call();
        }

        @Transactional(isolation = Isolation.SERIALIZABLE)
        public <T> T serializable(Callable<T> work) throws Exception {
            return work.call();
        }

        @Transactional(readOnly = true)
        public <T> T readOnly(Callable<T> work) throws Exception {
            return work.call();
        }
    }

    final JdbcTemplate sql;
    final Transactions in;
    private final DataSource database;

    Tills(String url) {
        database = new DriverManagerDataSource(url);
        sql = new JdbcTemplate(database);
        ProxyFactory factory = new ProxyFactory(new Service());
        factory.addAdvice(new TransactionInterceptor(new DataSourceTransactionManager(database), new AnnotationTransactionAttributeSource()));
        in = (Transactions) factory.getProxy();
        sql.execute("CREATE TABLE tills (id VARCHAR(255) PRIMARY KEY, setl_id VARCHAR(64), aid NUMERIC(15, 2), changed_on VARCHAR(10))");
        sql.execute("CREATE TABLE prices (id INTEGER PRIMARY KEY)");
    }

    /** The connection of the present transaction, which has read another table by then. */
    Connection transaction() {
        sql.queryForObject("SELECT COUNT(*) FROM prices", Integer.class);
        return DataSourceUtils.getConnection(database);
    }

    void store(String setlId, BigDecimal aid, LocalDate day) {
        if (sql.update("UPDATE tills SET aid = ?, changed_on = ? WHERE id = ?", aid, day.toString(), id(setlId)) > 0) return;
        sql.update("INSERT INTO tills VALUES (?, ?, ?, ?)", id(setlId), setlId, aid, day.toString());
    }

    BigDecimal aid(String setlId) {
        return aid(sql, setlId);
    }

    @Override
    public BigDecimal aid(Connection connection, String issuer, String setlId) {
        return aid(on(connection), setlId);
    }

    @Override
    public void changedOn(Connection connection, LocalDate day, BiConsumer<String, String> bills) {
        for (String setlId : on(connection).queryForList("SELECT setl_id FROM tills WHERE changed_on = ?", String.class, day.toString())) {
            bills.accept(Scenes.HOSPITAL, setlId);
        }
    }

    private static BigDecimal aid(JdbcTemplate sql, String setlId) {
        return sql.queryForObject("SELECT SUM(aid) FROM tills WHERE id = ?", BigDecimal.class, id(setlId));
    }

    private static JdbcTemplate on(Connection connection) {
        return new JdbcTemplate(new SingleConnectionDataSource(connection, true));
    }

    /** A key that every collation compares exactly. */
    private static String id(String setlId) {
        return Arrays.toString(setlId.getBytes(StandardCharsets.UTF_8));
    }
}
