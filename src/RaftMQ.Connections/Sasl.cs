using System.Text;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Connections;

/// <summary>The mechanisms with which a client logs in (RFC 4422).</summary>
/// <param name="offersAnonymous">Whether a client may log in as the guest without credentials.</param>
/// <param name="offersAmqPlain">Whether the protocol has the field tables of AMQP 0-9-1.</param>
public sealed class Sasl(ConnectionContext client, bool offersAnonymous, bool offersAmqPlain = true)
{
    private readonly Credentials _nothing = new((client.RemoteEndPoint as IPEndPoint)?.Address);
    private readonly CertificateLogin? _certificate = client.Features.Get<CertificateLogin>();

    /// <summary>The mechanisms that this client can use.</summary>
    public string Mechanisms =>
        (offersAmqPlain ? "PLAIN AMQPLAIN" : "PLAIN") + (_certificate is null ? "" : " EXTERNAL")
        + (offersAnonymous ? " ANONYMOUS" : "");

    /// <summary>
    /// What to record if the client leaves instead of choosing a mechanism; null for nothing. A library that finds no EXTERNAL
    /// closes its socket, so no refusal can reach it.
    /// </summary>
    public string? AdviceIfClientLeaves => client.Features.Get<IgnoredCertificate>() is null ? null
        : "the client has a certificate, but left without a login; to offer EXTERNAL, set security.amqpExternal";

    /// <summary>Reads the response of the client.</summary>
    public SaslResult Read(string mechanism, ReadOnlyMemory<byte> response) => mechanism switch
    {
        "PLAIN" => new(Of(ReadPlain(response))),
        "AMQPLAIN" when offersAmqPlain => new(Of(ReadAmqPlain(response))),
        "ANONYMOUS" => new(_nothing),
        "EXTERNAL" when _certificate is not null => new(_nothing with { Certificate = _certificate }),
        "EXTERNAL" => new(
            _nothing, "EXTERNAL needs the setting security.amqpExternal, and TLS with a client certificate that names a user"),
        _ => new(_nothing, $"the mechanism {mechanism} is not known; use PLAIN{(offersAmqPlain ? " or AMQPLAIN" : "")}"),
    };

    private Credentials Of((string User, string Password) sent) => _nothing with { User = sent.User, Secret = sent.Password };

    /// <summary>Parses a PLAIN response: an authorization identity (ignored), the user and the password (RFC 4616).</summary>
    private static (string User, string Password) ReadPlain(ReadOnlyMemory<byte> response) =>
        Encoding.UTF8.GetString(response.Span).Split('\0') is [_, var user, var password] ? (user, password) : ("", "");

    private static (string User, string Password) ReadAmqPlain(ReadOnlyMemory<byte> response)
    {
        (string user, string password) = ("", "");
        foreach (Field field in new FieldTable(response))
        {
            string value = field.ToObject() as string ?? "";
            user = field.Name.Span.SequenceEqual("LOGIN"u8) ? value : user;
            password = field.Name.Span.SequenceEqual("PASSWORD"u8) ? value : password;
        }

        return (user, password);
    }
}

/// <summary>A feature of a connection whose certificate names a user, but is no login at this port.</summary>
public sealed class IgnoredCertificate;

/// <param name="Refusal">Why the client cannot use the mechanism; null if it can.</param>
public readonly record struct SaslResult(Credentials Credentials, string? Refusal = null);
