package gongji.client;

import gongji.v1.Caller;
import gongji.v1.Premium;
import gongji.v1.ReviseBill;
import java.math.BigDecimal;

/** What a bill is for. {@link Platform} lets relatives pay it. */
public final class Bill {
    /** The institution's code, or the insuring area of a premium. */
    final String caller;
    /** Its number in the ledger. */
    final String number;
    /** Its number in the platform. Null if a stored row lacks it. */
    final String setlId;
    final String person;
    final String medType;
    final Premium premium;
    final int year;

    Bill(String caller, String number, String setlId, String person, String medType, Premium premium, int year) {
        this.caller = caller;
        this.number = number;
        this.setlId = setlId;
        this.person = person;
        this.medType = medType;
        this.premium = premium;
        this.year = year;
    }

    /** A settlement at a hospital or a pharmacy. {@link PersonKey} computes the patient's id. */
    public static Bill of(String institution, String setlId, String patient, String medType) {
        return new Bill(institution, Bills.number(setlId), setlId, patient, medType, Premium.PREMIUM_UNSPECIFIED, 0);
    }

    /** A premium that an area collects, under a number that is unique in its province. */
    public static Bill premium(String area, String number, String person, Premium premium, int year) {
        return new Bill(area, Bills.number(number), number, person, "", premium, year);
    }

    boolean isPremium() {
        return premium != Premium.PREMIUM_UNSPECIFIED;
    }

    /** The party within which its number is unique. */
    String issuer() {
        return isPremium() ? caller.substring(0, 2) : caller;
    }

    Caller caller() {
        return isPremium() ? Callers.agency(caller) : Callers.institution(caller);
    }

    ReviseBill revision(int revision, BigDecimal amount, boolean exact) {
        return ReviseBill.newBuilder().setBill(number).setRevision(revision).setBeneficiary(person)
            .setAmount(amount.setScale(2).toPlainString()).setExact(exact).setMedType(medType).setPremium(premium).setYear(year).build();
    }

    @Override
    public String toString() {
        return issuer() + " " + number;
    }
}
