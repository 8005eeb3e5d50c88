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
        context.Request.Headers["Sec-Fetch-Site"].ToString() is "cross-site" or "same-site"
            ? throw new ProblemException(new Problem(Reason.CrossSite))
            : next(context);
}
