package gongji.client;

import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.regex.Pattern;

/** The numbers of bills. The rules are those of proto/rust/src/reference.rs. */
public final class Bills {
    private static final Pattern PLAIN = Pattern.compile("[A-Za-z0-9_./:-]{0,64}");
    private static final Pattern HASH = Pattern.compile("sha256:\\p{XDigit}{32}");
    private static final Pattern IDENTITY_NUMBER = Pattern.compile("(?<![0-9Xx])(1[1-5]|2[1-3]|3[1-7]|4[1-6]|5[0-4]|6[1-6])[0-9]{4}"
        + "(19|20)[0-9]{2}(0[1-9]|1[0-2])(0[1-9]|[12][0-9]|3[01])[0-9]{3}[0-9Xx](?![0-9Xx])");

    private Bills() {}

    /** A number as the ledger takes it: itself, or its hash if it has other characters or resembles an identity number. */
    public static String number(String own) {
        if (HASH.matcher(own).matches() || PLAIN.matcher(own).matches() && !IDENTITY_NUMBER.matcher(own).find()) return own;
        try {
            byte[] hash = MessageDigest.getInstance("SHA-256").digest(own.getBytes(StandardCharsets.UTF_8));
            return "sha256:" + String.format("%064x", new BigInteger(1, hash)).substring(0, 32);
        } catch (NoSuchAlgorithmException impossible) {
            throw new AssertionError(impossible);
        }
    }
}
