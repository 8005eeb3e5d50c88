using Microsoft.Net.Http.Headers;

namespace RaftMQ.Http.Pipeline.Input;

/// <summary>
/// Checks that a body is declared as JSON in UTF-8, without compression. A request without a content type is accepted, because
/// some clients of the course send none.
/// </summary>
public static class MediaType
{
    public const string Json = "application/json";

    /// <summary>Requires that the content type of a request is JSON, or is missing.</summary>
    /// <exception cref="ProblemException">The body is declared as something else.</exception>
    internal static void RequireJson(HttpRequest request)
    {
        string? declared = request.ContentType;
        if (!string.IsNullOrEmpty(declared) && declared != Json && !IsJsonInUtf8(declared))
        {
            Reason reason = Reason.UnsupportedMediaType;
            throw new ProblemException(Problem.Of(reason, $"{reason.Title}, but as {Shown(declared)}", reason.Advice));
        }

        RequireNotEncoded(request);
    }

    /// <summary>Requires that a body is not compressed.</summary>
    /// <exception cref="ProblemException">The body is compressed.</exception>
    internal static void RequireNotEncoded(HttpRequest request, string advice = "send it without Content-Encoding")
    {
        string? coding = request.Headers.ContentEncoding;
        if (!string.IsNullOrEmpty(coding) && !coding.Equals("identity", StringComparison.OrdinalIgnoreCase))
        {
            throw new ProblemException(Problem.Of(
                Reason.UnsupportedMediaType, $"the body is encoded as {Shown(coding)}", advice));
        }
    }

    /// <summary>Whether the content type of a request is JSON with any charset, or is missing.</summary>
    internal static bool MayBeJson(HttpRequest request) =>
        string.IsNullOrEmpty(request.ContentType) || request.ContentType == Json
        || (MediaTypeHeaderValue.TryParse(request.ContentType, out MediaTypeHeaderValue? type)
            && type.MediaType.Equals(Json, StringComparison.OrdinalIgnoreCase));

    private static bool IsJsonInUtf8(string declared) =>
        MediaTypeHeaderValue.TryParse(declared, out MediaTypeHeaderValue? type)
        && type.MediaType.Equals(Json, StringComparison.OrdinalIgnoreCase)
        && (
            !type.Charset.HasValue
            || HeaderUtilities.RemoveQuotes(type.Charset).Equals("utf-8", StringComparison.OrdinalIgnoreCase));

    private static string Shown(string value) => value.Length <= 80 ? value : value[..80] + "…";
}
