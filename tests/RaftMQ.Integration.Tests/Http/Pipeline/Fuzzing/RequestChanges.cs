using System.Text;
using System.Text.RegularExpressions;

namespace RaftMQ.Integration.Tests.Http.Pipeline.Fuzzing;

/// <summary>Changes the request line, the headers or the body of a request. In these texts each character is one byte.</summary>
/// <param name="credentials">Valid values of the header Authorization.</param>
internal sealed partial class RequestChanges(Random random, string[] credentials)
{
    private static readonly string[] Values =
    [
        "0", "-1", "1", "255", "256", "65536", "2147483648", "4294967296", "9223372036854775807", "-9223372036854775808",
        "18446744073709551616", "1e400", "-0.0", "1.5", "1e-400", "true", "false", "null", "[]", "{}", "[null]", "[[1],{}]",
        "{\"\":null}", "\"\"", "\" \"", "\"\\u0000\"", "\"\\ud800\"", "\"\\r\\n\"", "\"\u00c3\u00a4\"", "\"\u00ff\"", "\"(\"",
        "\"(a*)*\\\\1\"", "\"a{99999}\"", "\"amq.x\"", "\"jobs\"", "\"/\"", "\"#.*.#\"", "\"====\"",
        $"\"{new string('a', 256)}\"", $"\"{new string('a', 5_000)}\"", new string('[', 70) + new string(']', 70),
    ];

    private static readonly string[] Words =
    [
        "", "0", "-1", "1", "true", "none", "held", "99999999999999999999", "2147483647", "%", "%00", "%0A", "%2F", "%FF", "%C3",
        "%ED%A0%80", "%C3%A4", "..", ".", "*", "(", "~", "a,a.b", "amq.default", "jobs", "test", "guest", "admin", "chunked",
        "100-continue", "text/plain", "application/json; charset=x", "\u00ff", "\u00c3\u00a4", new string('a', 256),
    ];

    private static readonly string[] Parameters =
    [
        "search", "limit", "after", "ifEmpty", "ifUnused", "toSource", "state", "maxBodyBytes", "confirm", "raw", "messageId",
        "replyTo", "priority", "delayMs", "routingKey", "mustRoute", "columns", "sort", "page", "page_size", "name", "use_regex",
    ];

    private static readonly string[] Headers =
    [
        "Idempotency-Key", "Content-Type", "Content-Length", "Content-Encoding", "Transfer-Encoding", "Expect", "Connection",
        "Upgrade", "Accept", "Host", "Origin", "Sec-Fetch-Site", "Authorization",
    ];

    private static readonly string[] Methods = ["GET", "PUT", "POST", "PATCH", "DELETE", "HEAD", "OPTIONS", "CONNECT", "get"];

    public byte[] Of(string method, string target, string body)
    {
        string headers = "Host: test\r\nContent-Type: application/json\r\n";
        string authorization = Any(credentials);
        switch (random.Next(16))
        {
            case < 4 when body.Length > 0:
                body = ReplaceOne(body, random.Next(4) == 0 ? JsonGroup() : JsonValue(), Any(Values));
                break;
            case 4 when body.Length > 0:
                body = ReplaceOne(body, JsonField(), random.Next(2) == 0 ? "" : $"{Any(Values)}:{Any(Values)},");
                break;
            case 5 or 6:
                body = ChangedBytes(body);
                break;
            case 7:
                target = ReplaceOne(target, Segment(), Any(Words));
                break;
            case 8:
                headers += $"{Any(Headers)}: {Any(Words)}\r\n";
                break;
            case 9 or 10:
                authorization = ChangedCredentials(authorization);
                break;
            case 11:
                method = Any(Methods);
                break;
            case 12 or 13:
                return Encoding.Latin1.GetBytes(ChangedBytes(Request(method, target, headers, authorization, body)));
            default:
                target += $"?{Any(Parameters)}={Any(Words)}" + (random.Next(2) == 0 ? "" : $"&{Any(Parameters)}={Any(Words)}");
                break;
        }

        return Encoding.Latin1.GetBytes(Request(method, target, headers, authorization, body));
    }

    private string Request(string method, string target, string headers, string authorization, string body) =>
        $"{method} {target} HTTP/1.1\r\n{headers}Authorization: {authorization}\r\n" + (random.Next(8) == 0 && body.Length > 0
            ? $"Transfer-Encoding: chunked\r\n\r\n{body.Length:x}\r\n{body}\r\n0\r\n\r\n"
            : $"Content-Length: {body.Length}\r\n\r\n{body}");

    private string ChangedCredentials(string valid) => random.Next(4) switch
    {
        0 => "Basic " + Base64(ChangedBytes("shop:a long password")),
        1 => $"Bearer {Base64(ChangedBytes("""{"alg":"none"}"""))}.{Base64(ChangedBytes("""{"sub":"shop"}"""))}.",
        2 => $"{Any(["Basic", "Bearer", "basic", "Digest"])} {Any(Words)}",
        _ => ChangedBytes(valid),
    };

    private static string Base64(string bytes) => Convert.ToBase64String(Encoding.Latin1.GetBytes(bytes));

    private string ChangedBytes(string text)
    {
        for (int i = random.Next(1, 4); i > 0; i--)
        {
            int at = random.Next(text.Length + 1);
            string rest = text[Math.Min(text.Length, at + 1)..];
            text = text[..at] + random.Next(8) switch
            {
                0 => "",
                1 => rest,
                2 => Any(Words) + rest,
                3 => text[random.Next(at + 1)..],
                4 => "\0\r\n \t:\"{}[],\\%/?"[random.Next(16)] + rest,
                _ => (char)random.Next(256) + rest,
            };
        }

        return text;
    }

    private string ReplaceOne(string text, Regex part, string replacement)
    {
        MatchCollection matches = part.Matches(text);
        Match match = matches.Count == 0 ? Match.Empty : matches[random.Next(matches.Count)];
        return text[..match.Index] + replacement + text[(match.Index + match.Length)..];
    }

    private string Any(string[] texts) => texts[random.Next(texts.Length)];

    [GeneratedRegex("""(?<=[:\[,])(?:"[^"]*"(?!:)|[\w.]+(?=[,}\]]))""")]
    private static partial Regex JsonValue();

    /// <summary>An object that contains no object, or an array that contains no array.</summary>
    [GeneratedRegex(@"\{[^{}]*\}|\[[^\[\]]*\]")]
    private static partial Regex JsonGroup();

    [GeneratedRegex("""
        "[\w-]+":(?:"[^"]*"|\w+|\{[^{}]*\}|\[[^\[\]]*\]),
        """)]
    private static partial Regex JsonField();

    [GeneratedRegex("(?<=/)[^/]+")]
    private static partial Regex Segment();
}
