using System.Net.Sockets;

namespace RaftMQ.Client.Login;

/// <summary>
/// Adds the password or the token to each request. Throws <see cref="UnusableNodeException"/> if the node is not trusted, or
/// needs TLS.
/// </summary>
/// <param name="scheme">The scheme of all requests.</param>
internal sealed class LoginHandler(ClientCredentials credentials, string scheme, HttpMessageHandler inner)
    : DelegatingHandler(inner)
{
    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        Uri url = request.RequestUri!;
        string node = url.GetLeftPart(UriPartial.Authority);
        if (url.Scheme != scheme)
        {
            throw new InvalidOperationException($"A client for {scheme} was used for {node}.");
        }

        request.Headers.Authorization ??= credentials.Authorization;
        HttpResponseMessage response;
        try
        {
            response = await base.SendAsync(request, cancellationToken);
        }
        catch (HttpRequestException failure) when (failure.GetBaseException() is UnusableNodeException untrusted)
        {
            throw new UnusableNodeException($"{node} is not trusted: {untrusted.Message}", isUntrusted: true);
        }
        catch (SocketException reset)
        {
            // The inner handler does not wrap this exception if the node dies just after it has accepted the connection.
            throw new HttpRequestException(HttpRequestError.ResponseEnded, reset.Message, reset);
        }

        if (AsksForTls(response))
        {
            response.Dispose();
            throw new UnusableNodeException($"{node} uses TLS; write https://{url.Authority}", isUntrusted: false);
        }

        return response;
    }

    /// <summary>Only a TLS port that gets a request in clear text sends an error of RaftMQ that is not JSON.</summary>
    private bool AsksForTls(HttpResponseMessage response) =>
        scheme == Uri.UriSchemeHttp && response.StatusCode == HttpStatusCode.BadRequest
        && response.Headers.Contains(HeaderNames.Reason) && response.Content.Headers.ContentType?.MediaType == "text/plain";
}

/// <summary>A node cannot be used until a person changes something. The request has had no effect.</summary>
internal sealed class UnusableNodeException(string message, bool isUntrusted) : Exception(message)
{
    /// <summary>True if the certificate of the node is refused; false if the address has the wrong scheme.</summary>
    public bool IsUntrusted => isUntrusted;
}
