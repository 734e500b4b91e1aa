package gongji.client;

import com.google.protobuf.ByteString;
import gongji.v1.AreaTerms;
import gongji.v1.AuthoriseSpend;
import gongji.v1.Credential;
import gongji.v1.CredentialKind;
import gongji.v1.CreditKind;
import gongji.v1.ExportTable;
import gongji.v1.Policy;
import gongji.v1.Seal;
import gongji.v1.Settle;
import gongji.v1.SubmitRequest;
import gongji.v1.Transaction;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.security.cert.X509Certificate;
import java.util.Base64;

/** Seals: the signature of a sender over a transaction in the form in which the ledger keeps it. */
final class Seals {
    private Seals() {}

    static SubmitRequest request(Transaction transaction, Identity identity) throws Failure {
        Transaction whole = withDefaults(transaction);
        try {
            Identity.Signer sender = identity.signer();
            Seal.Builder seal = Seal.newBuilder().setSignature(ByteString.copyFrom(sender.sign(signedText(whole))));
            for (X509Certificate certificate : sender.chain) seal.addCertificates(ByteString.copyFrom(certificate.getEncoded()));
            return SubmitRequest.newBuilder().setTransaction(whole).setSeal(seal).build();
        } catch (GeneralSecurityException unable) {
            // A device may come back, so this is tried again like a node that cannot be reached.
            Failure failure = new Failure(Failure.UNAVAILABLE, "the key cannot seal: " + unable.getMessage(), unable);
            failure.wasSent = false;
            throw failure;
        }
    }

    /** The root of a tree with one transaction is the hash of this leaf. */
    private static byte[] signedText(Transaction transaction) throws GeneralSecurityException {
        MessageDigest leaf = MessageDigest.getInstance("SHA-256");
        leaf.update((byte) 0);
        String root = Base64.getEncoder().encodeToString(leaf.digest(transaction.toByteArray()));
        return ("gongji/seal/v1\n1\n" + root + "\n").getBytes(StandardCharsets.US_ASCII);
    }

    /** Fills in what a client may leave out, as proto/rust/src/defaults.rs does. */
    static Transaction withDefaults(Transaction transaction) {
        Transaction.Builder whole = transaction.toBuilder();
        if (whole.hasNotAfter()) whole.getNotAfterBuilder().setNanos(whole.getNotAfter().getNanos() / 1_000_000 * 1_000_000);
        if (whole.hasSettle()) {
            Settle.Builder it = whole.getSettleBuilder();
            if (!it.hasUseOwnAccount()) it.setUseOwnAccount(true);
            if (!it.hasCredential()) it.setCredential(ownCode(it.getBeneficiary()));
            if (it.getMedType().isEmpty()) it.setMedType(usualTreatment(it.getInstitution()));
        } else if (whole.hasAuthoriseSpend()) {
            AuthoriseSpend.Builder it = whole.getAuthoriseSpendBuilder();
            if (!it.hasUseOwnAccount()) it.setUseOwnAccount(true);
            if (!it.hasCredential()) it.setCredential(ownCode(it.getBeneficiary()));
            if (it.getMedType().isEmpty()) it.setMedType(usualTreatment(it.getInstitution()));
        } else if (whole.hasPayPremium() && !whole.getPayPremium().hasUseOwnAccount()) {
            whole.getPayPremiumBuilder().setUseOwnAccount(true);
        } else if (whole.hasBookCredit() && whole.getBookCredit().getKindValue() == 0) {
            whole.getBookCreditBuilder().setKind(CreditKind.CREDIT_KIND_CONTRIBUTION);
        } else if (whole.getReportExport().getTable() == ExportTable.EXPORT_TABLE_PERSONS) {
            whole.getReportExportBuilder().clearTable();
        } else if (whole.hasSetDirectLimits()) {
            whole.getSetDirectLimitsBuilder().setLimits(whole.getSetDirectLimits().getLimits());
        } else if (whole.getSetPolicy().hasPolicy()) {
            Policy.Builder it = whole.getSetPolicyBuilder().getPolicyBuilder();
            if (it.getRaiseMax().isEmpty()) it.setRaiseMax("0.00");
        } else if (whole.getSetAreaTerms().hasTerms()) {
            AreaTerms.Builder it = whole.getSetAreaTermsBuilder().getTermsBuilder();
            if (it.getFloor().isEmpty()) it.setFloor("0.00");
            if (!it.hasPaysHere()) it.setPaysHere(true);
            if (!it.hasPaysElsewhere()) it.setPaysElsewhere(true);
            if (!it.hasPaysPremiums()) it.setPaysPremiums(true);
        }
        return whole.build();
    }

    private static Credential ownCode(String person) {
        return Credential.newBuilder().setKind(CredentialKind.CREDENTIAL_KIND_ELECTRONIC_CODE).setHolder(person).build();
    }

    private static String usualTreatment(String institution) {
        return institution.startsWith("P") ? "41" : "11";
    }
}
