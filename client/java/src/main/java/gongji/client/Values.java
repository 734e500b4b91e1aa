package gongji.client;

import com.google.protobuf.Timestamp;
import java.math.BigDecimal;
import java.math.RoundingMode;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.UUID;

/** Request ids, amounts and times in the forms of the API. */
public final class Values {
    private static final SecureRandom RANDOM = new SecureRandom();

    private Values() {}

    /** A UUIDv7 with the time of this machine's clock. */
    public static String newRequestId() {
        long high = System.currentTimeMillis() << 16 | 0x7000 | RANDOM.nextInt(0x1000);
        return new UUID(high, RANDOM.nextLong() >>> 2 | Long.MIN_VALUE).toString();
    }

    /**
     * An amount with two decimals: "98.60". {@code new BigDecimal(text)} reads one.
     *
     * @throws IllegalArgumentException if it has a part of a fen. Money is never rounded.
     */
    public static String yuan(BigDecimal amount) {
        if (amount.stripTrailingZeros().scale() > 2) throw new IllegalArgumentException(amount + " has a part of a fen");
        return amount.setScale(2, RoundingMode.UNNECESSARY).toPlainString();
    }

    public static Timestamp timestamp(Instant time) {
        return Timestamp.newBuilder().setSeconds(time.getEpochSecond()).setNanos(time.getNano()).build();
    }

    public static Instant instant(Timestamp time) {
        return Instant.ofEpochSecond(time.getSeconds(), time.getNanos());
    }
}
