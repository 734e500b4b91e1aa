import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.util.*;

/** Sends the lines of its input with client/other/Gongji.java, for judge.py. */
public class Driver {
    public static void main(String[] arguments) throws Exception {
        Gongji ledger = new Gongji(arguments[0], System.getenv("GONGJI_CERTS"), System.getenv("FINGERPRINT"));
        for (Scanner lines = new Scanner(System.in, "UTF-8"); lines.hasNextLine(); ) {
            String line = lines.nextLine();
            if (arguments.length == 1) {
                System.out.println(ledger.submit(line).outcome());
                continue;
            }
            // A message for the gateway, signed with TIF.
            String second = String.valueOf(System.currentTimeMillis() / 1000);
            byte[] signed = (second + "made-up-token" + "n-1" + second).getBytes(StandardCharsets.UTF_8);
            byte[] hash = MessageDigest.getInstance("SHA-256").digest(signed);
            Map<String, String> headers = new HashMap<>();
            headers.put("x-tif-paasid", arguments[1]);
            headers.put("x-tif-timestamp", second);
            headers.put("x-tif-nonce", "n-1");
            headers.put("x-tif-signature", String.format("%064x", new BigInteger(1, hash)));
            System.out.println(Gongji.send(arguments[0], line, headers, null).text);
        }
    }
}
