package gongji.client;

import java.math.BigDecimal;
import java.util.Optional;

/** What relatives pay of a patient's share. The rest is cash. */
public final class Aid {
    static final Aid NONE = new Aid(BigDecimal.ZERO, null);

    private final BigDecimal amount;
    private final String warning;

    private Aid(BigDecimal amount, String warning) {
        this.amount = amount;
        this.warning = warning;
    }

    static Aid of(BigDecimal amount) {
        return new Aid(amount, null);
    }

    static Aid lostTo(PlatformException failure) {
        return new Aid(BigDecimal.ZERO, "本次未使用共济支付：" + failure.getCashierText());
    }

    /** The amount in yuan. */
    public BigDecimal getAmount() {
        return amount;
    }

    /** The Chinese text for {@code warn_msg}, if the ledger has refused or has not answered. */
    public Optional<String> getWarning() {
        return Optional.ofNullable(warning);
    }

    @Override
    public String toString() {
        return amount.setScale(2) + (warning == null ? "" : " " + warning);
    }
}
