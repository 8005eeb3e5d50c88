using System.Diagnostics;
using RaftMQ.Cluster.Tests.Support;

namespace RaftMQ.Cluster.Tests.Chaos;

/// <summary>
/// Applies faults of networks, disks, clocks, processes and operators to a cluster while 15 clients use it. The cluster must
/// recover within bounds, and no message may be lost or delivered twice. Each node also has an AMQP consumer of one queue, and
/// only one of them may be active. The <see cref="ProgressRules"/> must hold.
/// </summary>
[Collection(QuietMachine.Name)]
public sealed class FaultsUnderLoadTests : IDisposable
{
    private readonly Plan _plan = ChaosSettings.Plan;
    private readonly List<EpisodeReport> _episodes = [];
    private readonly string? _whyUnavailable = NetworkNamespace.WhyUnavailable();
    private TestBed? _testBed;
    private long _began;

    [Fact, Slow]
    public async Task Every_kind_of_fault_loses_no_message()
    {
        if (ChaosSettings.PlanFile is { } file)
        {
            await File.WriteAllTextAsync(file, _plan + "\n", TestContext.Current.CancellationToken);
            return;
        }

        Assert.SkipWhen(
            _whyUnavailable is not null,
            $"no network can be created here ({_whyUnavailable}): run as root, with iproute2, to test faults of the network");
        _testBed = await TestBed.CreateAsync(_plan.Nodes, ChaosSettings.Seed);
        TestLength.Print($"seed {ChaosSettings.Seed}; {_plan}");
        if (!SteppedClock.IsAvailable)
        {
            TestLength.Print($"SKIPPED: clock faults; libfaketime is not installed (apt-get install faketime)");
        }

        await _testBed.StartAsync();
        _began = Stopwatch.GetTimestamp();
        int before = _testBed.Accounting.Acknowledged + _testBed.Accounting.Popped;
        await RunEpisodesAsync(_testBed);
        TimeSpan took = Stopwatch.GetElapsedTime(_began);
        TimeSpan silent = _testBed.RequestRate.SilenceSince(_began);
        double rate = (_testBed.Accounting.Acknowledged + _testBed.Accounting.Popped - before) / (took - silent).TotalSeconds;
        await VerifyAsync(_testBed, took, silent, rate);
        _episodes.Where(episode => episode.IsRepeated)
            .SelectMany(episode => episode.Violations.Select(violation => $"{violation}: {episode}"))
                .ShouldBeEmpty(_testBed.Cluster.Outputs());
        if (ChaosSettings.JudgesSpeed)
        {
            rate.ShouldBeGreaterThanOrEqualTo(ChaosSettings.MinOperationsPerSecond);
        }
    }

    public void Dispose()
    {
        if (_testBed is not null && ChaosSettings.LogFile is { } file)
        {
            File.WriteAllText(file, _testBed.Cluster.Outputs());
        }

        _testBed?.Dispose();
    }

    private async Task RunEpisodesAsync(TestBed testBed)
    {
        await using var consumers =
            new SingleActiveConsumers(testBed.Network, _plan.Nodes, "admin", testBed.Certificates.AdminPassword);
        testBed.OnPause = consumers.OnPaused;
        await consumers.ActivateAsync(1);
        Recovery well = await Recovery.AwaitAsync(testBed, _began);
        foreach (Episode episode in _plan.Episodes)
        {
            well = await RunAsync(testBed, episode, well);
            if (_episodes[^1].Violations.Count > 0)
            {
                well = await RunAsync(testBed, episode, well, again: true);
            }

            consumers.Overlaps.ShouldBeEmpty($"{episode}");
            testBed.Rules.Require($"{episode}");
        }

        TestLength.Print($"{testBed.Rules}");
        TestLength.Print($"the single active consumer changed {consumers.HandOvers - 1} times, without an overlap");
    }

    private async Task<Recovery> RunAsync(TestBed testBed, Episode episode, Recovery before, bool again = false)
    {
        if (episode.Start > Stopwatch.GetElapsedTime(_began))
        {
            await TestBed.WaitAsync(episode.Start - Stopwatch.GetElapsedTime(_began));
            before = await Recovery.AwaitAsync(testBed, Stopwatch.GetTimestamp());
        }

        int failures = testBed.Accounting.Failures.All.Count;
        testBed.HasSingleFault = episode.PlannedFaults.Count == 1;

        // No request may fail during a planned change, on any machine. So only the long form counts a slow response as failed.
        testBed.Network.ClientPatience =
            episode.IsPlannedChange && !ChaosSettings.JudgesSpeed ? Eventually.Patience / 4 : Network.UsualPatience;
        long from = Stopwatch.GetTimestamp();
        int[] followers = [.. testBed.Others(before.Leader)];
        Random[] randomSources =
            [.. episode.PlannedFaults.Select(
                (_, i) => new Random(unchecked((31 * ((31 * ChaosSettings.Seed) + _episodes.Count)) + i)))];
        PlannedFault[] faults = [.. episode.PlannedFaults.Select(new Bounds(episode, before.ElectionTimeout).LongEnough)];
        string[] seen = await testBed.Rules.DuringAsync(episode, () => Task.WhenAll(faults.Select(
            (planned, i) => planned.ApplyAsync(testBed, Chosen(planned.Target, before.Leader, followers), randomSources[i]))));
        long to = Stopwatch.GetTimestamp();
        Recovery well = await Recovery.AwaitAsync(testBed, to);
        await testBed.Accounting.Failures.UntilRespondedAsync();
        Failure[] failed = [.. testBed.Accounting.Failures.All.Skip(failures)];
        var report = new EpisodeReport(
            episode.ToString(),
            episode.MayStopTheMajority(testBed.InitialMembers),
            seen,
            Stopwatch.GetElapsedTime(_began, from),
            Stopwatch.GetElapsedTime(_began, to),
            testBed.RequestRate.LongestPause(from, well.Since),
            testBed.RequestRate.PauseAfter(to),
            Stopwatch.GetElapsedTime(to, Math.Max(to, well.Since)),
            well.ElectionTimeout,
            before.Leader == well.Leader && before.Term == well.Term ? $"{well.Leader}" : $"{before.Leader} -> {well.Leader}",
            before.Term != well.Term,
            failed.Count(failure => !failure.IsUnknown),
            failed.Count(failure => failure.IsUnknown),
            string.Join(
                ", ", failed.CountBy(failure => failure)
                .Select(same => $"{same.Value} {same.Key.Reason} of node {same.Key.Node}")))
        { IsRepeated = again };
        var bounds = new Bounds(episode, Longer(before.ElectionTimeout, well.ElectionTimeout));
        report = report with
        {
            Violations = [.. bounds.ViolationsIn(report), .. ChaosSettings.JudgesSpeed ? bounds.DelaysIn(report) : []],
        };
        _episodes.Add(report);
        TestLength.Print($"{_episodes.Count,3}  {report}");
        return well;
    }

    private static TimeSpan Longer(TimeSpan one, TimeSpan other) => one > other ? one : other;

    private static int Chosen(Target target, int leader, int[] followers) => target switch
    {
        Target.Follower => followers[0],
        Target.OtherFollower => followers[1],
        _ => leader,
    };

    /// <summary>Compares all messages with the acknowledged messages, and writes the report even if they differ.</summary>
    private async Task VerifyAsync(TestBed testBed, TimeSpan took, TimeSpan silent, double rate)
    {
        try
        {
            await testBed.VerifyAsync();
        }
        catch (Exception broken)
        {
            await ReportAsync(testBed.Accounting, took, silent, rate, broken.Message);
            throw;
        }

        await ReportAsync(
            testBed.Accounting, took, silent, rate,
            "0 lost, 0 delivered twice, 0 refused but stored, 0 out of order; state hashes equal");
    }

    private async Task ReportAsync(Accounting accounting, TimeSpan took, TimeSpan silent, double rate, string verdict)
    {
        TestLength.Print(
            $"{_episodes.Count} episodes in {took.TotalSeconds:0} s, {silent.TotalSeconds:0.0} s of them interrupted; {rate:0} "
            + "operations/s of 15 clients in the remaining time");
        TestLength.Print(
            $"{accounting.Acknowledged:N0} publishes acknowledged, {accounting.Refused:N0} refused, {accounting.Unknowns:N0} "
            + $"with an unknown outcome; {accounting.Popped:N0} messages delivered");
        TestLength.Print($"{verdict}");
        if (ChaosSettings.ReportFile is { } file)
        {
            var report = new ChaosReport(
                _plan.Name, ChaosSettings.Seed, verdict, SteppedClock.IsAvailable, _episodes, took.TotalSeconds,
                silent.TotalSeconds, rate, accounting.Acknowledged, accounting.Refused, accounting.Unknowns, accounting.Popped);
            await File.WriteAllTextAsync(file, report.ToJson());
        }
    }
}
