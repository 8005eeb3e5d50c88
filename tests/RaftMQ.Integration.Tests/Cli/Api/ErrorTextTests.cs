using RaftMQ.Broker.Problems;
using RaftMQ.Cli;
using RaftMQ.Cli.Api;
using RaftMQ.Contracts;

namespace RaftMQ.Integration.Tests.Cli.Api;

public sealed class ErrorTextTests
{
    [Fact]
    public void No_advice_on_a_terminal_names_an_HTTP_request() =>
        Reason.All.Select(reason => LineOf(new Problem(reason))).ShouldAllBe(line => !line.Contains("/v1/"));

    [Fact]
    public void Each_advice_names_a_command_that_exists()
    {
        foreach (Reason reason in Reason.All)
        {
            foreach (string command in LineOf(new Problem(reason)).Split("raftmq ").Skip(1))
            {
                string[] words = command.Split(' ', ';', ',');
                CommandLine.Parse(CommandLine.Build(), words).CommandResult.Command.Subcommands.ShouldBeEmpty(reason.Token);
            }
        }
    }

    [Fact]
    public void An_error_without_advice_for_the_terminal_has_the_text_of_the_node()
    {
        foreach (Reason reason in Reason.All.Except(ErrorText.Advice.Keys))
        {
            var problem = new Problem(reason, "details");
            LineOf(problem).ShouldBe(problem.Text);
        }
    }

    [Fact]
    public void The_advice_for_a_special_case_is_kept()
    {
        LineOf(new Problem(Reason.NoSuchQueue) { Advice = "wait" }).ShouldBe($"{Reason.NoSuchQueue.Title}; wait");
        LineOf(Problem.Of(Reason.NoSuchQueue, "it is gone")).ShouldBe("it is gone");
    }

    [Fact]
    public void A_command_in_the_advice_can_be_pasted_into_a_shell() =>
        LineOf(Outcomes.NoSuchQueue("a b;c") with { VirtualHost = "it's" })
            .ShouldEndWith(@"raftmq queue create 'a b;c' --vhost 'it'\''s'");

    [Fact]
    public void An_error_of_an_older_or_a_newer_node_shows_its_title_and_its_detail()
    {
        var older = ProblemResponse.Of(Reason.NoSuchQueue, "Create it.");
        ProblemResponse newer = older with { Code = "new-code", Summary = "summary", GeneralAdvice = true };

        ErrorText.Of(older).ShouldBe($"{Reason.NoSuchQueue.Title}; create it");
        ErrorText.Of(newer).ShouldBe($"{Reason.NoSuchQueue.Title}; create it");
    }

    private static string LineOf(Problem problem) => ErrorText.Of(problem.ToResponse())!;
}
