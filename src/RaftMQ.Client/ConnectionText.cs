namespace RaftMQ.Client;

/// <summary>Says why a node has not responded to a request.</summary>
internal static class ConnectionText
{
    private const string Question = "is it the address for clients?";

    /// <summary>Returns the error text for a connect timeout.</summary>
    public static string TimeoutOf(ClientCredentials credentials) =>
        $"it accepts no connection within {credentials.ConnectTimeout.TotalSeconds} s";

    public static string UnknownName(Uri url) => $"the name {url.Host} cannot be resolved on this machine";

    /// <summary>Returns the reason why a request has failed, with advice on what the user can check.</summary>
    public static string Of(HttpRequestException failure, Uri url, ClientCredentials credentials)
    {
        if (failure.HttpRequestError == HttpRequestError.SecureConnectionError)
        {
            return $"the TLS handshake failed; if the node has no TLS, write http://; otherwise, {Question}";
        }

        if (failure.HttpRequestError == HttpRequestError.NameResolutionError)
        {
            return UnknownName(url);
        }

        bool isResponseWrong = failure.HttpRequestError is HttpRequestError.ResponseEnded or HttpRequestError.InvalidResponse;
        if (!isResponseWrong && failure.InnerException is not IOException)
        {
            return failure.Message.TrimEnd('.');
        }

        // With TLS 1.3, a server checks the certificate after the client has finished its handshake. The server need not say why
        // it closes the connection.
        string cause = url.Scheme == Uri.UriSchemeHttp ? "if the node uses TLS, write https://; otherwise, "
            : credentials.Certificate is null ? ""
            : "a node closes the connection if the client certificate is expired or from another authority; otherwise, ";
        return $"the connection ended without a response; {cause}{Question}";
    }
}
