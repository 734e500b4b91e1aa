using System;
using System.Net;
using System.Security.Cryptography;
using System.Text;

/// Sends the lines of its input with client/other/Gongji.cs, for judge.py.
class Driver {
    static void Main(string[] arguments) {
        var ledger = new Gongji(arguments[0], Environment.GetEnvironmentVariable("GONGJI_CERTS"),
            Environment.GetEnvironmentVariable("FINGERPRINT"));
        for (string line; (line = Console.ReadLine()) != null; ) {
            if (arguments.Length == 1) {
                Console.WriteLine(ledger.Submit(line).Outcome);
                continue;
            }
            // A message for the gateway, signed with TIF.
            var second = ((long)(DateTime.UtcNow - new DateTime(1970, 1, 1)).TotalSeconds).ToString();
            var hash = SHA256.Create().ComputeHash(Encoding.UTF8.GetBytes(second + "made-up-token" + "n-1" + second));
            var request = (HttpWebRequest)WebRequest.Create(arguments[0]);
            request.Headers["x-tif-paasid"] = arguments[1];
            request.Headers["x-tif-timestamp"] = second;
            request.Headers["x-tif-nonce"] = "n-1";
            request.Headers["x-tif-signature"] = BitConverter.ToString(hash).Replace("-", "");
            Console.WriteLine(Gongji.Send(request, line).Text);
        }
    }
}
