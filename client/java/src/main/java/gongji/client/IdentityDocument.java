package gongji.client;

import gongji.client.InvalidDocumentException.Fault;
import java.time.YearMonth;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Pattern;

/** An identity document in the form from which its id follows. The rules are those of gateway/src/document.rs. */
final class IdentityDocument {
    private static final String IDENTITY_CARD = "01";
    /** The names of that type. It is also the default. */
    private static final List<String> IDENTITY_CARD_NAMES = Arrays.asList("", "居民身份证", "身份证", "居民身份证(户口簿)");
    /** The beginning of the numbers in the manual and in the sandbox, which no real document has. */
    private static final String MADE_UP_PREFIX = "TEST-";
    private static final int FIRST_BIRTH_YEAR = 1880;
    private static final int LAST_BIRTH_YEAR = 2099;

    /** White space, control characters, and marks of the encoding and of the direction. */
    private static final Pattern INVISIBLE =
        Pattern.compile("[\\x00-\\x20\\x7f-\\xa0\\u1680\\u2000-\\u200f\\u2028-\\u202f\\u205f\\u2060\\u3000\\ufeff]");
    private static final Pattern TYPE = Pattern.compile("[0-9A-Za-z]{1,6}");
    private static final Pattern DIGITS = Pattern.compile("[0-9]+");
    private static final Pattern MASK = Pattern.compile("[*#?×•●○]");
    private static final Pattern STRAY_SIGN = Pattern.compile("[,;'\"`\\ufffd]");
    private static final Pattern FLOATING_POINT = Pattern.compile("[0-9]+(E\\+[0-9]+|\\.[0-9]+E\\+?[0-9]+|\\.0+)");
    private static final Pattern CARD = Pattern.compile("[1-9][0-9]{16}[0-9X]");
    /** A number from before 1999, which has neither a century nor a check digit. */
    private static final Pattern OLD_CARD = Pattern.compile("[1-9][0-9]{14}");

    final String type;
    final String number;

    IdentityDocument(String type, String number, OddNumbers odd) {
        this.type = parseType(visibleHalfWidth(type));
        this.number = asciiCapitals(visibleHalfWidth(number));
        boolean isMadeUp = this.number.startsWith(MADE_UP_PREFIX);
        boolean isCard = this.type.equals(IDENTITY_CARD) && !isMadeUp;
        require(!MASK.matcher(this.number).find() && !(isCard && this.number.contains("XXX")), Fault.MASKED);
        require(!STRAY_SIGN.matcher(this.number).find(), Fault.STRAY_SIGN);
        require(isMadeUp || DIGITS.matcher(this.number).find(), Fault.NO_NUMBER);
        require(!FLOATING_POINT.matcher(this.number).matches(), Fault.FLOATING_POINT);
        if (odd == OddNumbers.ADMIT) return;
        require(DIGITS.matcher(this.type).matches(), Fault.TYPE_LETTERS);
        if (isCard) checkCard(this.number);
    }

    private static void require(boolean condition, Fault fault) {
        if (!condition) throw new InvalidDocumentException(fault);
    }

    private static String visibleHalfWidth(String text) {
        char[] letters = INVISIBLE.matcher(text).replaceAll("").toCharArray();
        for (int i = 0; i < letters.length; i++) {
            // Chinese keyboards type ASCII in full width.
            if (letters[i] >= 0xff01 && letters[i] <= 0xff5e) letters[i] -= 0xfee0;
        }
        return new String(letters);
    }

    private static String asciiCapitals(String text) {
        char[] letters = text.toCharArray();
        for (int i = 0; i < letters.length; i++) {
            if (letters[i] >= 'a' && letters[i] <= 'z') letters[i] -= 'a' - 'A';
        }
        return new String(letters);
    }

    private static String parseType(String text) {
        if (IDENTITY_CARD_NAMES.contains(text)) return IDENTITY_CARD;
        require(TYPE.matcher(text).matches(), Fault.TYPE);
        // Spreadsheets and JSON make 1 of 01.
        return text.length() == 1 && DIGITS.matcher(text).matches() ? "0" + text : text;
    }

    /** Checks the number of an identity card (GB 11643). */
    private static void checkCard(String number) {
        if (OLD_CARD.matcher(number).matches()) {
            require(isBirthDate("19" + number.substring(6, 12)), Fault.BIRTH_DATE);
            return;
        }
        require(CARD.matcher(number).matches(), Fault.FORM);
        require(isBirthDate(number.substring(6, 14)), Fault.BIRTH_DATE);
        int sum = 0;
        for (char digit : number.toCharArray()) sum = (sum * 2 + (digit == 'X' ? 10 : digit - '0')) % 11;
        require(sum == 1, Fault.CHECK_DIGIT);
    }

    private static boolean isBirthDate(String digits) {
        int year = Integer.parseInt(digits.substring(0, 4));
        int month = Integer.parseInt(digits.substring(4, 6));
        int day = Integer.parseInt(digits.substring(6));
        boolean isMonth = year >= FIRST_BIRTH_YEAR && year <= LAST_BIRTH_YEAR && month >= 1 && month <= 12;
        return isMonth && YearMonth.of(year, month).isValidDay(day);
    }
}
