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
}
