package gongji.client;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.UUID;
import org.bouncycastle.crypto.digests.SM3Digest;
import org.bouncycastle.crypto.macs.HMac;
import org.bouncycastle.crypto.params.KeyParameter;

/** The national key from which the ids of persons follow. It is as secret as their identity numbers. */
public final class PersonKey {
    /** Unicode's white space. Java's own classes for it differ between its versions. */
    private static final String SPACE = "[\\t-\\r \\x85\\xa0\\u1680\\u2000-\\u200a\\u2028\\u2029\\u202f\\u205f\\u3000]+";

    private final byte[] key;

    private PersonKey(byte[] key) {
        this.key = key;
    }

    /** Takes the text of the key's file. */
    public static PersonKey of(String text) {
        String key = text.replaceFirst("^\\ufeff", "").replaceAll("^" + SPACE + "|" + SPACE + "\\z", "");
        if (key.isEmpty()) throw new IllegalArgumentException("the pseudonymisation key is empty");
        return new PersonKey(key.getBytes(StandardCharsets.UTF_8));
    }

    /** Reads the key's file, which must be UTF-8. */
    public static PersonKey read(Path file) throws IOException {
        return of(StandardCharsets.UTF_8.newDecoder().decode(ByteBuffer.wrap(Files.readAllBytes(file))).toString());
    }

    /**
     * The id of a person, from the type of the identity document (psn_cert_type, "01" for an identity card) and its number.
     *
     * @throws InvalidDocumentException if the number is illegible, or cannot be that of an identity card
     */
    public String person(String type, String number) {
        return person(type, number, OddNumbers.REFUSE);
    }

    /** The same, with a choice about odd numbers. An illegible number, such as a masked one, never gets an id. */
    public String person(String type, String number, OddNumbers odd) {
        IdentityDocument document = new IdentityDocument(type, number, odd);
        ByteBuffer hash = hmac(document.type + "\0" + document.number);
        return new UUID(hash.getLong(0) & ~0xf000L | 0x8000, hash.getLong(8) << 2 >>> 2 | Long.MIN_VALUE).toString();
    }

    /** Eight hex digits that are the same for the same key. They may be shown to anybody. */
    public String fingerprint() {
        return String.format("%08x", hmac("fingerprint").getInt(0));
    }

    private ByteBuffer hmac(String text) {
        HMac mac = new HMac(new SM3Digest());
        mac.init(new KeyParameter(key));
        byte[] bytes = text.getBytes(StandardCharsets.UTF_8), hash = new byte[mac.getMacSize()];
        mac.update(bytes, 0, bytes.length);
        mac.doFinal(hash, 0);
        return ByteBuffer.wrap(hash);
    }
}
