import static org.mockito.Mockito.*;
import static org.springframework.test.web.servlet.request.MockMvcRequestBuilders.post;

import com.fasterxml.jackson.databind.ObjectMapper;
import gongji.client.*;
import gongji.client.jackson.LedgerModule;
import gongji.v1.*;
import java.math.BigDecimal;
import java.nio.file.*;
import java.security.*;
import java.sql.Connection;
import java.util.*;
import java.util.function.*;
import javax.net.ssl.*;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.context.annotation.*;
import org.springframework.http.converter.json.MappingJackson2HttpMessageConverter;
import org.springframework.mock.web.MockHttpServletResponse;
import org.springframework.test.web.servlet.MockMvc;
import org.springframework.test.web.servlet.setup.MockMvcBuilders;
import org.springframework.web.bind.annotation.*;

/**
 * Runs the pieces of Java in the pages: Page INDEX DAY PIN NUMBER PERSON.
 *
 * <p>library.py replaces each comment that begins with "page:" by the example that has its words.
 */
public class Page {
    static void transactionTypes(Client hospital, String day) throws Exception {
        Transaction payment = hospital.prepare(Scenes.settle("5.00", "page").toBuilder().setBill("B-page").build());
        Scenes.expect(Answer.Outcome.DONE, hospital.submit(payment));
        // page: GetBillRequest
        Scenes.same("5.00", bill.getPayments(0).getAmount());
    }

    /** Settlements that count as committed at once. */
    static class Store implements Settlements {
        final Map<String, BigDecimal> aids = new HashMap<>();

        void insert(Connection transaction, String setlId, BigDecimal aid) {
            aids.put(setlId, aid);
        }

        void cancel(Connection transaction, String setlId) {
            aids.remove(setlId);
        }

        @Override
        public BigDecimal aid(Connection connection, String issuer, String setlId) {
            return aids.get(setlId);
        }

        @Override
        public void changedOn(Connection connection, java.time.LocalDate day, BiConsumer<String, String> bills) {}
    }

    static void platform(Client ledger, PersonKey key, String patient) throws Exception {
        org.h2.jdbcx.JdbcDataSource pool = new org.h2.jdbcx.JdbcDataSource();
        pool.setURL("jdbc:h2:mem:page");
        Store settlements = new Store();
        Consumer<String> alerts = alert -> Scenes.same("no alert", alert);
        try (Connection transaction = pool.getConnection()) {
            for (String statement : Platform.SCHEMA) transaction.createStatement().execute(statement);
            transaction.setAutoCommit(false);
            // page: new Platform
            Scenes.same("300.00", aid.toString());
        }
    }

    /** Begins behind a restore, and has enough after its first events. */
    static class Books {
        long next;
        boolean wasTakenBack;

        long next() {
            return next;
        }

        void store(List<FeedEvent> events, long next) {
            this.next = next;
            if (!events.isEmpty()) throw new Enough();
        }

        void takeBackFrom(long index) {
            next = index;
            wasTakenBack = true;
        }
    }

    static class Enough extends RuntimeException {}

    static void feed(Client ledger, long past) throws Exception {
        Books books = new Books();
        books.next = past;
        try {
            // page: ledger.feed
        } catch (Enough end) {
            Scenes.same(true, books.wasTakenBack);
        }
    }

    /** Spring Boot gives its mapper every bean that is a module. Here, the test does so. */
    static void spring(Client hospital) throws Exception {
        try (AnnotationConfigApplicationContext beans = new AnnotationConfigApplicationContext()) {
            beans.getBeanFactory().registerSingleton("hospital", hospital);
            beans.register(Payments.class);
            beans.refresh();
            ObjectMapper mapper = new ObjectMapper().registerModule(beans.getBean(LedgerModule.class));
            MockMvc web = MockMvcBuilders.standaloneSetup(beans.getBean(Payments.class))
                .setMessageConverters(new MappingJackson2HttpMessageConverter(mapper)).build();
            MockHttpServletResponse found = search(web, "{\"institution\": \"H41010000001\", \"reference\": \"page\"}");
            Scenes.same(200, found.getStatus());
            Scenes.same("B-page", LedgerJson.parse(found.getContentAsString(), FindPaymentResponse.class).getPayments(0).getBill());
            Scenes.same(400, search(web, "{\"hospital\": \"H41010000001\"}").getStatus());
        }
    }

    static MockHttpServletResponse search(MockMvc web, String body) throws Exception {
        return web.perform(post("/payments/search").contentType("application/json").content(body)).andReturn().getResponse();
    }

    static void fake() throws Exception {
        // page: mock(
        Transaction payment = Transaction.getDefaultInstance();
        LedgerClient hospital = fake.actingAs(Callers.institution(Scenes.HOSPITAL));
        Scenes.fails(LedgerException.Kind.NOT_SENT, () -> hospital.submit(payment));
        Scenes.expect(Answer.Outcome.UNKNOWN, hospital.submit(payment));
    }

    static void device(char[] pin, Path folder) throws Exception {
        // page: SunPKCS11")
        Device.pays(certificates, "device");
    }

    static String person(Client ledger, String identityNumber) throws Exception {
        // page: PersonKey.read
        return person;
    }

    public static void main(String[] arguments) throws Exception {
        try (Client hospital = Scenes.client(Scenes.NODES, Scenes.CERTS)) {
            transactionTypes(hospital, arguments[1]);
            feed(hospital, Long.parseLong(arguments[0]));
            spring(hospital);
            platform(hospital, PersonKey.read(Paths.get("person.key")), System.getenv("FATHER"));
            Scenes.same(arguments[4], person(hospital, arguments[3]));
        }
        fake();
        device(arguments[2].toCharArray(), Paths.get("authority"));
    }
}

// page: @RestController
