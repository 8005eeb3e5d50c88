namespace RaftMQ.Transport.Tls;

/// <summary>Recognises the exceptions that .NET throws for a malformed TLS hello, which any client can send.</summary>
public static class HelloFailure
{
    /// <summary>
    /// Whether a malformed hello caused this handshake exception. Wrong lengths cause out-of-range exceptions. After other
    /// errors, .NET does not ask for a certificate and then reports that it has no certificate.
    /// </summary>
    public static bool Is(Exception failure) =>
        failure is NotSupportedException or ArgumentOutOfRangeException or IndexOutOfRangeException;
}
