using RaftMQ.Cli.Terminal;
using RaftMQ.Server;

namespace RaftMQ.Integration.Tests.Cli.Terminal;

/// <summary>The confirmation prompt of commands that delete messages.</summary>
public sealed class ConfirmationTests
{
    private const string Loss = "the queue jobs and its 3 messages will be deleted";

    [Theory]
    [InlineData("y")]
    [InlineData(" Yes ")]
    public void A_person_can_agree(string response)
    {
        var question = new StringWriter();

        new Confirmation(new StringReader(response), question).Require(Loss);

        question.ToString().ShouldBe($"{Loss}. Continue? [y/N] ");
    }

    [Theory]
    [InlineData("")]
    [InlineData("\n")]
    [InlineData("n")]
    [InlineData("yeah")]
    public void Any_other_response_keeps_everything(string response) =>
        Should.Throw<CommandFailedException>(
            () => new Confirmation(new StringReader(response), TextWriter.Null).Require(Loss))
            .Message.ShouldBe("not confirmed; nothing was done");
}
