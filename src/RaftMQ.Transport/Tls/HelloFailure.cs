namespace RaftMQ.Transport.Tls;

/// <summary>Recognises the exceptions that .NET throws for a malformed TLS hello, which any client can send.</summary>
public static class HelloFailure
{
    /// <summary>
    /// Whether a malformed TLS hello caused this handshake exception. Wrong lengths in the hello cause out-of-range exceptions.
    /// After other errors in the hello, .NET skips the callback that selects the server certificate, and then throws
    /// <c>NotSupportedException</c> because it has no certificate.
    /// </summary>
    public static bool Is(Exception failure) =>
        failure is NotSupportedException or ArgumentOutOfRangeException or IndexOutOfRangeException;
}
