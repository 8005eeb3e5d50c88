using System.Net;
using System.Text;
using Microsoft.AspNetCore.Connections;
using RaftMQ.Broker.Security;
using RaftMQ.Connections;

namespace RaftMQ.Integration.Tests.Connections;

public sealed class SaslTests
{
    [Theory]
    [InlineData("|ann|sécret", "ann", "sécret")]
    [InlineData("admin|ann|secret", "ann", "secret")]
    [InlineData("ann|secret", "", "")]
    [InlineData("|ann|secret|more", "", "")]
    public async Task A_plain_response_has_three_parts_and_the_first_is_ignored(string response, string user, string password)
    {
        await using var socket = new DefaultConnectionContext();

        Credentials read = new Sasl(socket, false).Read("PLAIN", Encoding.UTF8.GetBytes(response.Replace('|', '\0'))).Credentials;

        read.User.ShouldBe(user);
        read.Secret.ShouldBe(password);
    }

    [Theory]
    [InlineData(false, false, "PLAIN AMQPLAIN")]
    [InlineData(true, false, "PLAIN AMQPLAIN EXTERNAL")]
    [InlineData(false, true, "PLAIN AMQPLAIN ANONYMOUS")]
    public async Task Only_EXTERNAL_uses_the_certificate_and_each_mechanism_keeps_the_address(
        bool hasCertificate, bool offersAnonymous, string mechanisms)
    {
        await using var socket = new BareSocket();
        CertificateLogin? certificate = hasCertificate ? new("ann", false, default) : null;
        socket.Features.Set(certificate);
        var sasl = new Sasl(socket, offersAnonymous);

        SaslResult[] read = [.. "PLAIN AMQPLAIN ANONYMOUS EXTERNAL GSSAPI".Split(' ').Select(name => sasl.Read(name, default))];

        sasl.Mechanisms.ShouldBe(mechanisms);
        read.Select(result => result.Refusal is null).ShouldBe([true, true, true, hasCertificate, false]);
        read.Select(result => result.Credentials.Certificate).ShouldBe([null, null, null, certificate, null]);
        read.Select(result => result.Credentials.User).ShouldBe(["", "", null, null, null]);
        read.Select(result => result.Credentials.Address).Distinct().ShouldBe([IPAddress.Parse("10.0.0.1")]);
    }

    [Theory]
    [InlineData("\u0005LOGINS\0\0\0\u0001a\bPASSWORDS\0\0\0\u0001b\u0001XS\0\0\0\u0001c")]
    [InlineData("\bPASSWORDS\0\0\0\u0001b\u0005LOGINS\0\0\0\u0001a")]
    public async Task An_AMQPLAIN_response_may_have_its_fields_in_any_order_and_other_fields(string table)
    {
        await using var socket = new DefaultConnectionContext();

        Credentials read = new Sasl(socket, false).Read("AMQPLAIN", Encoding.ASCII.GetBytes(table)).Credentials;

        (read.User, read.Secret).ShouldBe(("a", "b"));
    }
}
