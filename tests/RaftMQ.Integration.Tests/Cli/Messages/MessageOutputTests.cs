using System.Text;
using RaftMQ.Cli.Messages;
using RaftMQ.Contracts;

namespace RaftMQ.Integration.Tests.Cli.Messages;

public sealed class MessageOutputTests
{
    [Theory]
    [InlineData(true, "?[2J\té?\n")]
    [InlineData(false, "\e[2J\té\r\n")]
    public void Control_characters_are_replaced_only_for_a_terminal(bool isTerminal, string expected)
    {
        using var output = new MemoryStream();
        var message = new PeekedMessageResponse
        {
            Id = "1-1",
            State = "ready",
            PublishedMs = 0,
            Failures = 0,
            Redelivered = false,
            Body = "\e[2J\té\r",
        };

        new MessageOutput(output, isTerminal, isJson: false).Write(message, json: default);

        Encoding.UTF8.GetString(output.ToArray()).ShouldBe(expected);
    }
}
