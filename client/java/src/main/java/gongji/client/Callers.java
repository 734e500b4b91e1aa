package gongji.client;

import gongji.v1.Caller;
import gongji.v1.National;

/** The callers of transactions. The client's certificate must speak for them. */
public final class Callers {
    private Callers() {}

    /** A hospital or a pharmacy, by its code: "H41010000001". */
    public static Caller institution(String code) {
        return Caller.newBuilder().setInstitution(code).build();
    }

    /** The agency of a pooling area, by its six digits: "320500". */
    public static Caller agency(String area) {
        return Caller.newBuilder().setAgency(area).build();
    }

    /** The agency of a province, by its two digits: "32". */
    public static Caller province(String province) {
        return Caller.newBuilder().setProvince(province).build();
    }

    /** A person who has logged in to the app, by the id. */
    public static Caller person(String id) {
        return Caller.newBuilder().setPerson(id).build();
    }

    /** The national agency. */
    public static Caller national() {
        return Caller.newBuilder().setNational(National.getDefaultInstance()).build();
    }
}
