using System.Text.Json;
using RaftMQ.Contracts;

namespace RaftMQ.Testing.Requests;

/// <summary>An HTTP response.</summary>
public sealed record Reply(int Status, string Body, IReadOnlyDictionary<string, string> Headers)
{
    public string? Reason => Headers.GetValueOrDefault(HeaderNames.Reason);

    public JsonElement Json => JsonElement.Parse(Body);

    /// <summary>The field "detail" of a problem response.</summary>
    public string Detail => Json.GetProperty("detail").GetString()!;

    /// <summary>Requires an RFC 9457 problem, or an error object of the course API.</summary>
    /// <param name="word">What the error text must contain.</param>
    public void ShouldBeProblem(Reason reason, string word)
    {
        (Status, Reason).ShouldBe((reason.Status, reason.Token));
        Header("Cache-Control").ShouldBe("no-store");
        if (Header("Content-Type") == "application/json")
        {
            Json.EnumerateObject().Select(field => field.Name).ShouldBe(["success", "error"]);
            Json.GetProperty("success").GetBoolean().ShouldBeFalse();
            Json.GetProperty("error").GetProperty("code").GetString().ShouldBe(reason.Token);
            Json.GetProperty("error").GetProperty("message").GetString()!.ShouldContain(word, Case.Insensitive);
            return;
        }

        Header("Content-Type").ShouldBe("application/problem+json");
        Json.EnumerateObject().Select(field => field.Name).Take(5).ShouldBe(["type", "title", "status", "code", "detail"]);
        Json.GetProperty("type").GetString().ShouldBe($"urn:raftmq:error:{reason.Token}");
        Json.GetProperty("title").GetString()!.ShouldBe(reason.Title, StringCompareShould.IgnoreCase);
        Json.GetProperty("status").GetInt32().ShouldBe(reason.Status);
        Json.GetProperty("code").GetString().ShouldBe(reason.Token);
        Detail.ShouldContain(word, Case.Insensitive);
    }

    /// <summary>Requires a status and a body.</summary>
    public void ShouldRespond(int status, string body) => (Status, Body).ShouldBe((status, body));

    public string? Header(string name) => Headers.GetValueOrDefault(name);
}
