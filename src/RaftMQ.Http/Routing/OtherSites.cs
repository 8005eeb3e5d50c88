using RaftMQ.Broker;
using RaftMQ.Contracts;

namespace RaftMQ.Http.Routing;

/// <summary>
/// Refuses requests that a page of another web site sends from the browser of a user. The page
/// cannot read the answers, but it could publish messages, and remove them with a GET.
/// </summary>
internal static class OtherSites
{
    /// <summary>Passes on all other requests.</summary>
    /// <exception cref="ProblemException">Another site has sent the request.</exception>
    public static Task HandleAsync(HttpContext context, RequestDelegate next) =>
        IsForeign(context.Request.Headers) ? throw new ProblemException(new Problem(Reason.CrossSite)) : next(context);

    /// <summary>
    /// Browsers send <c>Sec-Fetch-Site</c> only over TLS and to localhost. Elsewhere they send
    /// <c>Origin</c>, with every method but GET and HEAD.
    /// </summary>
    private static bool IsForeign(IHeaderDictionary headers) => headers["Sec-Fetch-Site"].ToString() switch
    {
        "cross-site" or "same-site" => true,
        "" => headers.Origin.Count > 0
            && !headers.Origin.ToString().EndsWith($"://{headers.Host}", StringComparison.OrdinalIgnoreCase),
        _ => false,
    };
}
