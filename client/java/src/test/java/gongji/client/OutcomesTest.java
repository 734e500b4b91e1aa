package gongji.client;

import static org.junit.Assert.assertEquals;

import com.fasterxml.jackson.databind.ObjectMapper;
import gongji.client.jackson.LedgerModule;
import gongji.v1.Result;
import java.io.File;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.Test;

/** Fails when the API gets an outcome, until {@link Answer} and {@link LedgerJson} know it. */
public class OutcomesTest {
    private final ObjectMapper mapper = new ObjectMapper().registerModule(new LedgerModule());

    @Test
    public void everyOutcomeOfTheApiIsReadAndWrittenAndHasItsMeaning() throws Exception {
        // The HTTP port has all outcomes of gRPC, and some of its own.
        String described = mapper.readTree(new File("../../docs/openapi.json")).at("/components/schemas/Outcome/description").asText();
        Map<String, Answer.Outcome> meanings = new TreeMap<>();
        for (Matcher names = Pattern.compile("(?m)^OUTCOME_(\\w+):").matcher(described); names.find(); ) {
            String name = "OUTCOME_" + names.group(1);
            String events = name.equals("OUTCOME_PENDING") ? "[{\"application_made\": {}}]" : "[]";
            Result result = mapper.readValue("{\"outcome\": \"" + name + "\", \"events\": " + events + "}", Result.class);
            assertEquals(name, mapper.valueToTree(result).get("outcome").asText());
            meanings.put(names.group(1), new Answer(result).getOutcome());
        }
        // Only batches have a malformed result, and the library sends none.
        assertEquals("{DONE=DONE, MALFORMED=UNKNOWN, PENDING=DONE, REFUSED=REFUSED, REVERSED=REVERSED, UNKNOWN=UNKNOWN, UNSPECIFIED=UNKNOWN}",
            meanings.toString());
    }
}
