// Pays with the ledger by HTTP and JSON. Copy this file into your program: it needs only .NET Framework 4.5 or Mono.
//
// To try it, run the five samples at the end:
//
//     csc Gongji.cs
//     Gongji.exe https://localhost:7701 PATIENT HOSPITAL
//
// The folder in GONGJI_CERTS has the certificate with its key, client.pfx. Windows must know the ledger's authority:
//
//     openssl pkcs12 -export -legacy -descert -in client.crt -inkey client.key -out client.pfx -passout pass:
//     certutil -addstore Root ca.crt
using System;
using System.IO;
using System.Linq;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.RegularExpressions;
using System.Threading;

public enum Outcome {
    Done,
    /// It has applied for quota, which the donor's province funds or declines. Do not apply again.
    Pending,
    /// A rule forbids it. Nothing has changed.
    Refused,
    /// It was done, and reversed later.
    Reversed,
    /// It may have been done, or may still be done. Send the same text again later.
    Unknown,
    /// This text cannot be accepted. If you sent it before, it may have been done then.
    Wrong
}

/// An answer. Its status is 0 if there was none.
public class Answer {
    public readonly int Status;
    public readonly string Text;

    public Answer(int status, string text) {
        // Without the last }, the answer was cut off. Without the first {, it is the page of a firewall.
        Status = text.StartsWith("{") && text.EndsWith("}") ? status : 0;
        Text = text;
    }

    /// Says what an answer to a transaction means. Only status 200 is a decision.
    public Outcome Outcome {
        get {
            if (Status != 200) return IsFinal("") ? Outcome.Wrong : Outcome.Unknown;
            switch (Field("outcome")) {
                case "OUTCOME_DONE": return Outcome.Done;
                case "OUTCOME_PENDING": return Outcome.Pending;
                case "OUTCOME_REFUSED": return Outcome.Refused;
                case "OUTCOME_REVERSED": return Outcome.Reversed;
                default: return Outcome.Unknown;
            }
        }
    }

    /// Returns the first field with this name, or an empty text.
    public string Field(string name) {
        return Regex.Match(Text, "\"" + name + "\":\"([^\"]*)\"").Groups[1].Value;
    }

    /// False if the same request must be sent again. An answer without the word comes from a firewall or a proxy.
    public bool IsFinal(string word) {
        return new[] { 200, 400, 401, 403, 404, 409, 413 }.Contains(Status)
            && Text.Contains(Status == 200 ? word : "\"error\":{");
    }
}

public class Gongji {
    readonly string[] addresses;
    readonly X509Certificate2 client;
    readonly string fingerprint;
    /// The node that is asked first. It changes only when this node fails.
    volatile int preferred;

    /// Takes the addresses of one or more nodes, "https://a:7701,https://b:7701", and the folder of the certificates.
    /// If you compute the ids of persons, give the fingerprint of your key, so that the ledger refuses a wrong one.
    public Gongji(string addresses, string certs, string fingerprint = null) {
        this.fingerprint = fingerprint;
        this.addresses = addresses.Split(',');
        if (certs == null) return;
        ServicePointManager.SecurityProtocol = SecurityProtocolType.Tls12;
        client = new X509Certificate2(certs + "/client.pfx", "");
    }

    /// Sends a transaction until its outcome is known, for two minutes at most.
    public Answer Submit(string text) { return Ask("/v2/transactions", text, "\"outcome\":\""); }

    /// Reads something.
    public Answer Get(string path) { return Ask(path, null, ""); }

    /// Returns a new request id.
    public string NewId() { return Ask("/v2/request-id", null, "\"request_id\":\"").Field("request_id"); }

    /// Sends the same request to one node after the other, until there is a final answer with this word.
    Answer Ask(string path, string text, string word) {
        var end = DateTime.UtcNow.AddMinutes(2);
        for (int tries = 0, node = preferred; ; tries++) {
            var address = addresses[node];
            var request = (HttpWebRequest)WebRequest.Create(address + path);
            if (client != null) request.ClientCertificates.Add(client);
            if (fingerprint != null) request.Headers["gongji-key-fingerprint"] = fingerprint;
            var answer = Send(request, text);
            if (answer.IsFinal(word)) return answer;
            preferred = node = (node + 1) % addresses.Length;
            if (DateTime.UtcNow > end) return answer;
            Console.Error.WriteLine(address + ": " + answer.Status + " " + answer.Text + "; trying again");
            Thread.Sleep(Math.Min(100 * (tries + 1), 2000));
        }
    }

    /// Sends a request once. Without a text, it is a GET.
    public static Answer Send(HttpWebRequest request, string text) {
        request.Timeout = request.ReadWriteTimeout = 20000;
        try {
            if (text != null) {
                var bytes = Encoding.UTF8.GetBytes(text);
                request.Method = "POST";
                request.ContentType = "application/json";
                using (var body = request.GetRequestStream()) body.Write(bytes, 0, bytes.Length);
            }
            return Read(request.GetResponse());
        } catch (WebException error) {
            // Answers with an error come here, too.
            if (error.Response == null) return new Answer(0, error.Message);
            try { return Read(error.Response); } catch (Exception cut) { return new Answer(0, cut.Message); }
        } catch (Exception cut) {
            return new Answer(0, cut.Message);
        }
    }

    static Answer Read(WebResponse response) {
        using (response)
        using (var body = new StreamReader(response.GetResponseStream()))
            return new Answer((int)((HttpWebResponse)response).StatusCode, body.ReadToEnd());
    }

    public static void Main(string[] arguments) {
        var ledger = new Gongji(arguments[0], Environment.GetEnvironmentVariable("GONGJI_CERTS"));
        string patient = arguments[1], hospital = arguments[2], bill = ledger.NewId();
        // Writes a revision of a bill. The highest one counts. docs/province/platform.md says when to send which.
        Func<int, string, bool, string> revision = (number, amount, exact) => ("{'request_id':'" + ledger.NewId()
            + "','caller':{'institution':'" + hospital + "'},'revise_bill':{'bill':'" + bill + "','revision':" + number
            + ",'beneficiary':'" + patient + "','amount':'" + amount + "','exact':" + (exact ? "true" : "false") + "}}")
            .Replace('\'', '"');

        // 1. Ask relatives to pay a bill. The patient pays the rest at the counter.
        var answer = ledger.Submit(revision(1, "98.60", false));
        switch (answer.Outcome) {
            case Outcome.Done: Console.WriteLine("pay: done, aid " + answer.Field("aid")); break;
            case Outcome.Refused: Console.WriteLine("pay: refused, " + answer.Field("zh")); break;
            default: Console.WriteLine("pay: " + answer.Outcome + " " + answer.Text); break;
        }

        // 2. The reply was lost, or your program has crashed. Send the revision again: it counts only once.
        Console.WriteLine("lost reply: " + ledger.Submit(revision(1, "98.60", false)).Outcome);

        // 3. Refund a part. A higher revision names the aid that remains.
        Console.WriteLine("refund: " + ledger.Submit(revision(2, "42.00", true)).Outcome);

        // 4. Cancel the bill. You need not know what became of its earlier revisions.
        Console.WriteLine("cancel: " + ledger.Submit(revision(3, "0.00", true)).Outcome);

        // 5. Compare a day with your own books.
        var day = DateTime.UtcNow.AddHours(8).ToString("yyyy-MM-dd");
        answer = ledger.Get("/v2/institutions/" + hospital + "/days/" + day);
        Console.WriteLine("day: " + answer.Text.Substring(answer.Text.IndexOf("\"totals\"")));
    }
}
