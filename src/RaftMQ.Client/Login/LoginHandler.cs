using System.Net.Sockets;

namespace RaftMQ.Client.Login;

/// <summary>
/// Adds the password or the token to each request. A refused login or certificate becomes a <see cref="CommandFailedException"/>.
/// After this exception the request has had no effect, and must not be retried: a node blocks a client after a few failed logins.
/// </summary>
/// <param name="scheme">The scheme of all requests.</param>
internal sealed class LoginHandler(ClientCredentials credentials, string scheme, HttpMessageHandler inner)
    : DelegatingHandler(inner)
{
    private const int MaxErrorBytes = 1024 * 1024;

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        Uri url = request.RequestUri!;
        string node = url.GetLeftPart(UriPartial.Authority);
        if (url.Scheme != scheme)
        {
            throw new InvalidOperationException($"A client for {scheme} was used for {node}.");
        }

        if (credentials.Authorization is not null)
        {
            credentials.RequirePrivate(url);
        }

        request.Headers.Authorization ??= credentials.Authorization;
        HttpResponseMessage response;
        try
        {
            response = await base.SendAsync(request, cancellationToken);
        }
        catch (HttpRequestException failure) when (failure.GetBaseException() is CommandFailedException untrusted)
        {
            throw new CommandFailedException(untrusted.ExitCode, $"{node} is not trusted: {untrusted.Message}");
        }
        catch (SocketException reset)
        {
            // The inner handler does not wrap this exception if the node dies just after it has accepted the connection.
            throw new HttpRequestException(HttpRequestError.ResponseEnded, reset.Message, reset);
        }

        if (await AsksForTlsAsync(response, cancellationToken))
        {
            response.Dispose();
            throw new CommandFailedException(ExitCode.Configuration, $"{node} uses TLS; write https://{url.Authority}");
        }

        if (credentials.IsOfCommand && await RefusalOfAsync(response, node, cancellationToken) is { } refusal)
        {
            response.Dispose();
            throw new CommandFailedException(ExitCode.AccessRefused, refusal.Detail) { Problem = refusal };
        }

        return response;
    }

    /// <summary>Whether the response is the one-line advice that a TLS port sends when it gets a request in clear text.</summary>
    private async Task<bool> AsksForTlsAsync(HttpResponseMessage response, CancellationToken cancellation)
    {
        if (scheme != Uri.UriSchemeHttp || response.StatusCode != HttpStatusCode.BadRequest
            || response.Content.Headers.ContentType?.MediaType != "text/plain")
        {
            return false;
        }

        await response.Content.LoadIntoBufferAsync(MaxErrorBytes, cancellation);
        return (await response.Content.ReadAsByteArrayAsync(cancellation)).AsSpan().IndexOf("https://"u8) >= 0;
    }

    private async Task<ProblemResponse?> RefusalOfAsync(HttpResponseMessage response, string node, CancellationToken cancellation)
    {
        if (response.StatusCode == HttpStatusCode.Unauthorized)
        {
            return ProblemResponse.Of(Reason.NotAuthenticated, $"{node} {NotAuthenticated()}");
        }

        if (response.StatusCode is not (HttpStatusCode.Forbidden or HttpStatusCode.TooManyRequests))
        {
            return null;
        }

        // Other errors use these status codes too, so check the body. Buffer the body, so that the caller can read it again.
        await response.Content.LoadIntoBufferAsync(MaxErrorBytes, cancellation);
        ProblemResponse? problem =
            ApiJson.ErrorOf(response, ApiJson.Parse(await response.Content.ReadAsByteArrayAsync(cancellation)));
        string wait = response.Headers.RetryAfter?.Delta is { } time ? $"{time.TotalSeconds} s" : "a while";
        string? code = problem?.Code;
        if (code == Reason.TooManyFailedLogins.Token)
        {
            return ProblemResponse.Of(
                Reason.TooManyFailedLogins,
                $"{node} blocks this login, because too many logins have failed; check the password or the token, "
                + $"and wait {wait}");
        }

        return code == Reason.NotPermitted.Token
            ? ProblemResponse.Of(Reason.NotPermitted, ErrorText.Of(problem) ?? Reason.NotPermitted.Title)
            : null;
    }

    private string NotAuthenticated() => credentials switch
    {
        { AssumedUser: { } user } =>
            $"refuses \"{user}\", the default login in this container; give --user NAME, or set RAFTMQ_USER and RAFTMQ_PASSWORD",
        { Authorization.Scheme: "Basic" } =>
            "refuses the user or the password; check both, or ask an administrator for a new password",
        { Authorization: not null } =>
            "refuses the token in RAFTMQ_TOKEN or in the context: it is wrong, expired or revoked; "
            + "get a new one with raftmq token create",
        { Certificate.TargetCertificate: { } own } when scheme == Uri.UriSchemeHttps =>
            $"refuses the client certificate of \"{own.GetNameInfo(X509NameType.SimpleName, forIssuer: false)}\", which is valid "
            + $"until {TimeText.Of(own.NotAfter)}; use one from the authority of this cluster, for a user that exists",
        _ => "needs a login; give --user NAME, set RAFTMQ_TOKEN, or give --certificate DIR with an https:// address",
    };
}
