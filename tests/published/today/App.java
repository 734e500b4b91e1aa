// Goes through docs/developer/app.md with the client that openapi-generator has generated: App ADDRESS

import java.net.http.HttpClient;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.function.Function;
import org.openapitools.client.ApiClient;
import org.openapitools.client.ApiException;
import org.openapitools.client.api.EventsApi;
import org.openapitools.client.api.PersonsApi;
import org.openapitools.client.api.TransactionsApi;
import org.openapitools.client.model.*;

public class App {
    static final Side DONOR = Side.fromValue("SIDE_DONOR");

    final String daughter = UUID.randomUUID().toString();
    final String father = UUID.randomUUID().toString();
    final TransactionsApi transactions;
    final PersonsApi persons;
    final EventsApi feed;

    App(ApiClient client) {
        transactions = new TransactionsApi(client);
        persons = new PersonsApi(client);
        feed = new EventsApi(client);
    }

    public static void main(String[] arguments) throws Exception {
        HttpClient.Builder http = HttpClient.newBuilder().sslContext(Pay.certificates("app", "platform"));
        ApiClient client = new ApiClient().setHttpClientBuilder(http);
        Pay.connect(client, arguments[0]);
        new App(client).run();
    }

    void run() throws Exception {
        // My family
        try {
            persons.getBalances(daughter, null, null, null, null, null);
            throw new AssertionError("the app has named no person");
        } catch (ApiException unnamed) {
            Pay.same(unnamed.getCode(), 400);
            Pay.same(unnamed.getResponseBody().contains("gongji-person"), true);
        }
        Pay.same(family(), List.of());

        // Bind
        EnrolAndPropose binding = new EnrolAndPropose()
            .donor(daughter)
            .beneficiary(father)
            .kinship(Kinship.fromValue("KINSHIP_PARENT"))
            .donorEnrolment(new Enrolment().insurance(Insurance.fromValue("INSURANCE_EMPLOYEE")).area("320500"))
            .beneficiaryEnrolment(new Enrolment().insurance(Insurance.fromValue("INSURANCE_RESIDENT")).area("410100"));
        String relation = all(send(hers().enrolAndPropose(binding)).getEvents(), Event::getRelationAccepted).get(0).getRelation();
        Pay.same(family(), List.of("0.00"));

        // Quota
        Transaction tooMuch = hers().setQuota(new SetQuota().relation(relation).amount("999999.00"));
        Pay.same(transactions.forecast(tooMuch, null, null).getResult().getOutcome(), "OUTCOME_PENDING");
        Result applied = send(hers().setQuota(new SetQuota().relation(relation).amount("400.00")));
        Pay.same(applied.getOutcome(), "OUTCOME_PENDING");

        // A pending application
        String funded = applied.getEvents().get(0).getApplicationMade().getApplication();
        Pay.same(application(funded).getState(), "APPLICATION_STATE_OPEN");
        others("fund", funded);
        Pay.same(application(funded).getState(), "APPLICATION_STATE_FUNDED");
        String declined = send(tooMuch).getEvents().get(0).getApplicationMade().getApplication();
        others("decline", declined);
        Pay.same(application(declined).getReasonText().getZh(), "个人账户可用余额不足");

        // Notifications
        others("pay", father, "98.60");
        Pay.same(family(), List.of("301.40"));
        FeedResponse page = feed.listEvents(applied.getIndex(), daughter, null);
        List<Event> events = all(page.getEvents(), FeedEvent::getEvent);
        Pay.same(all(events, Event::getQuotaFunded).get(0).getAmount(), "400.00");
        Pay.same(all(events, Event::getApplicationDeclined).get(0).getReasonText().getZh(), "个人账户可用余额不足");
        Pay.same(all(events, Event::getSettled).get(0).getLegs().get(0).getAmount(), "98.60");
        Pay.same(feed.listEvents(page.getNext(), daughter, null).getEvents(), List.of());

        // History
        List<Grant> grants = persons.listGrants(daughter, null, null, null, null, null, daughter, null).getGrants();
        Pay.same(all(grants, Grant::getAmount), List.of("400.00"));
        List<Payment> payments = persons.listPayments(daughter, DONOR, null, null, null, null, null, daughter, null).getPayments();
        Pay.same(all(payments, Payment::getAmount), List.of("98.60"));
        Pay.same(all(payments, Payment::getPartial), List.of(true));

        // Unbind
        Result released = send(hers().releaseRelation(new ReleaseRelation().relation(relation)));
        Pay.same(all(released.getEvents(), Event::getRelationReleased).get(0).getReturned(), "301.40");
        Pay.same(family(), List.of());
    }

    Transaction hers() {
        return new Transaction().caller(new Caller().person(daughter));
    }

    Result send(Transaction transaction) throws ApiException {
        return transactions.submit(transaction, transactions.newRequestId().getRequestId(), null, null, null).getResult();
    }

    List<String> family() throws ApiException {
        ListRelationsResponse list = persons.listRelations(daughter, DONOR, null, null, null, null, null, null, daughter, null);
        return all(list.getRelations(), Relation::getUnused);
    }

    Application application(String id) throws ApiException {
        return persons.getApplication(id, null, null, null, daughter, null).getApplication();
    }

    /** The values of a field in those messages that have it. */
    static <M, V> List<V> all(List<M> messages, Function<M, V> field) {
        return messages.stream().map(field).filter(Objects::nonNull).toList();
    }

    static void others(String... arguments) throws Exception {
        ProcessBuilder script = new ProcessBuilder("other-parties.sh").inheritIO();
        script.command().addAll(List.of(arguments));
        Pay.same(script.start().waitFor(), 0);
    }
}
