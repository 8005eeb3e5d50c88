namespace RaftMQ.Transport.Tls;

/// <summary>How the TLS of .NET fails if it cannot read a hello. Anybody can send one.</summary>
public static class HelloFailure
{
    /// <summary>
    /// Whether an exception of a handshake has that cause. Wrong lengths cause exceptions about
    /// ranges. After other errors .NET asks for no certificate, and then reports that it has none.
    /// </summary>
    public static bool Is(Exception failure) =>
        failure is NotSupportedException or ArgumentOutOfRangeException or IndexOutOfRangeException;
}
