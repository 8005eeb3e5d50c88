using RaftMQ.Cli.Dev;
using RaftMQ.Server;

namespace RaftMQ.Integration.Tests.Cli.Dev;

/// <summary>When a node that has ended is restarted.</summary>
public sealed class RestartPolicyTests
{
    private const int Killed = 128 + 9;

    private static readonly TimeSpan Briefly = TimeSpan.FromSeconds(59);

    [Fact]
    public void The_restart_delay_doubles_up_to_thirty_seconds()
    {
        var policy = new RestartPolicy();

        double?[] waits = [.. Enumerable.Range(0, 7).Select(_ => policy.After(Killed, Briefly)?.TotalSeconds)];

        waits.ShouldBe([1, 2, 4, 8, 16, 30, 30]);
    }

    [Fact]
    public void After_a_minute_of_running_the_restart_delay_is_one_second()
    {
        var policy = new RestartPolicy();
        policy.After(Killed, Briefly);
        policy.After(Killed, Briefly);

        policy.After(Killed, TimeSpan.FromMinutes(1)).ShouldBe(TimeSpan.FromSeconds(1));
        policy.After(Killed, Briefly).ShouldBe(TimeSpan.FromSeconds(2));
    }

    [Fact]
    public void A_node_that_cannot_apply_an_entry_is_restarted_once()
    {
        var policy = new RestartPolicy();

        policy.After(ExitCode.EntryFailed.Value, Briefly).ShouldNotBeNull();
        policy.After(ExitCode.EntryFailed.Value, TimeSpan.FromMinutes(1)).ShouldNotBeNull("it has passed the first entry");
        policy.After(ExitCode.EntryFailed.Value, Briefly).ShouldBeNull();
    }

    [Fact]
    public void Only_exit_codes_that_require_a_person_prevent_a_restart()
    {
        foreach (ExitCode code in ExitCode.All)
        {
            (new RestartPolicy().After(code.Value, Briefly) is null).ShouldBe(code.NeedsPerson, code.Name);
        }
    }
}
