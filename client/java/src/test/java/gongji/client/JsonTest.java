package gongji.client;

import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertThrows;

import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import gongji.client.jackson.LedgerModule;
import gongji.v1.Outcome;
import gongji.v1.Reason;
import gongji.v1.Result;
import gongji.v1.Settle;
import gongji.v1.Transaction;
import java.util.Collections;
import java.util.List;
import org.junit.Test;

/** Messages as JSON. Jackson calls LedgerJson here, because these tests cannot name protobuf's type Message. */
public class JsonTest {
    private static final Result REFUSED = Result.newBuilder().setOutcome(Outcome.OUTCOME_REFUSED)
        .setReason(Reason.REASON_PERSON_UNKNOWN).setIndex(Long.MAX_VALUE).build();

    private final ObjectMapper mapper = new ObjectMapper().registerModule(new LedgerModule());

    /** An object of a user's program. */
    public static class Bill {
        public List<Result> results;
        public Transaction transaction;
    }

    private <T> T read(String json, Class<T> type) throws Exception {
        return mapper.readValue(json.replace('\'', '"'), type);
    }

    private String problem(String json, Class<?> type) {
        return assertThrows(json, JsonMappingException.class, () -> read(json, type)).getOriginalMessage();
    }

    @Test
    public void aResultHasTheFormOfTheHttpPort() {
        JsonNode json = mapper.valueToTree(REFUSED);
        assertEquals("", json.get("request_id").textValue());
        assertEquals("9223372036854775807", json.get("index").textValue());
        assertEquals("REASON_PERSON_UNKNOWN", json.get("reason").textValue());
        assertEquals(new Answer(REFUSED).getReasonText().getZh(), json.at("/reason_text/zh").textValue());
        assertEquals(null, json.get("retry_after_ms"));
    }

    @Test
    public void messagesInsideOtherObjectsComeBackAsTheyWere() throws Exception {
        Bill bill = new Bill();
        bill.results = Collections.singletonList(REFUSED.toBuilder().setFirst(REFUSED).build());
        bill.transaction = read("{'requestId': 'id', 'not_after': '2026-10-03T09:00:00.5+08:00', 'caller': null,"
            + " 'settle': {'amount': '98.60', 'use_own_account': false}}", Transaction.class);
        assertEquals(Settle.newBuilder().setAmount("98.60").setUseOwnAccount(false).build(), bill.transaction.getSettle());
        Bill again = mapper.readValue(mapper.writeValueAsString(bill), Bill.class);
        assertEquals(bill.results, again.results);
        assertEquals(bill.transaction, again.transaction);
        assertEquals("2026-10-03T01:00:00.500Z", mapper.valueToTree(bill).at("/transaction/not_after").textValue());
        assertEquals("REFUSED", mapper.valueToTree(new Answer(REFUSED)).get("outcome").textValue());
    }

    @Test
    public void aFieldThatCouldBeMisreadIsRefusedByItsName() {
        assertEquals("settle.amount: must be in quotes", problem("{'settle': {'amount': 98.60}}", Transaction.class));
        assertEquals("amount: must be in quotes", problem("{'amount': ['1.00']}", Settle.class));
        assertEquals("amount: appears twice", problem("{'amount': '1.00', 'amount': '2.00'}", Settle.class));
        assertEquals("allOrNothing: appears twice", problem("{'all_or_nothing': true, 'allOrNothing': false}", Settle.class));
        assertEquals("all_or_nothin: no such field", problem("{'all_or_nothin': true}", Settle.class));
        assertEquals("reason_text: no such field", problem("{'reason_text': {}}", Settle.class));
        assertEquals("all_or_nothing: must be true or false, without quotes", problem("{'all_or_nothing': 'true'}", Settle.class));
        assertEquals("outcome: is not a value of Outcome", problem("{'outcome': 'DONE'}", Result.class));
        assertEquals("events: must be a list", problem("{'events': {}}", Result.class));
        assertEquals("the text must be an object", problem("[]", Result.class));
        String deep = String.join("", Collections.nCopies(40, "{'first': ")) + "{}" + String.join("", Collections.nCopies(40, "}"));
        assertEquals(String.join(".", Collections.nCopies(32, "first")) + ": is nested too deeply", problem(deep, Result.class));
    }

    @Test
    public void onlyOneWholeObjectIsRead() throws Exception {
        java.lang.reflect.Method parse = LedgerJson.class.getMethod("parse", String.class, Class.class);
        for (String wrong : new String[] {"", "{", "{} {}", "{amount: \"1.00\"}", "{'amount': '1.00'}", "null"}) {
            Exception failure = assertThrows(wrong, Exception.class, () -> parse.invoke(null, wrong, Settle.class));
            assertEquals(wrong, IllegalArgumentException.class, failure.getCause().getClass());
        }
    }
}
