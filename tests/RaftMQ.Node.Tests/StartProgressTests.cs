using Microsoft.Extensions.Time.Testing;
using RaftMQ.Consensus;
using RaftMQ.Storage.Wal;

namespace RaftMQ.Node.Tests;

/// <summary>The log lines about a long start.</summary>
public sealed class StartProgressTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly List<string> _said = [];
    private readonly StartProgress _progress;

    public StartProgressTests() => _progress = new StartProgress(_time, _said.Add);

    [Fact]
    public void Reading_is_reported_once_a_second_with_percentage_and_speed()
    {
        for (int megabytes = 0; megabytes <= 1_024; megabytes += 4)
        {
            _time.AdvanceTo(TimeSpan.FromMilliseconds(megabytes * 10L / 4));
            _progress.OnRead(new RecoveryProgress((long)megabytes << 20, 1L << 30));
        }

        _said.ShouldBe(
        [
            "reading the log: 400 MiB of 1.0 GiB, 39 %, 400 MiB/s",
            "reading the log: 800 MiB of 1.0 GiB, 78 %, 400 MiB/s",
        ]);
    }

    [Fact]
    public void A_short_start_is_not_reported()
    {
        _time.AdvanceTo(TimeSpan.FromMilliseconds(990));
        _progress.OnRead(new RecoveryProgress(48 << 20, 48 << 20));
        _progress.OnRecovered(new LogIndex(10), new LogIndex(5_000));
        Applies(2_000);
        _time.AdvanceTo(TimeSpan.FromMilliseconds(1_500));
        Applies(4_000);
        Applies(5_000);

        _said.ShouldBeEmpty();
    }

    [Fact]
    public void Replaying_is_reported_with_its_speed_without_the_wait_for_a_leader()
    {
        _progress.OnRecovered(new LogIndex(1_000), new LogIndex(1_001_000));
        Applies(1_000);
        _time.AdvanceTo(TimeSpan.FromMilliseconds(60_000));
        Applies(1_000);
        Applies(2_000);
        _said.ShouldBeEmpty();
        _time.AdvanceTo(TimeSpan.FromMilliseconds(61_000));
        Applies(252_000);
        _time.AdvanceTo(TimeSpan.FromMilliseconds(61_500));
        Applies(300_000);
        _time.AdvanceTo(TimeSpan.FromMilliseconds(62_000));
        Applies(502_000);

        _said.ShouldBe(
            [
                "replaying the log: 251,000 of 1,000,000 entries, 25 %, 250,000 entries/s",
                "replaying the log: 501,000 of 1,000,000 entries, 50 %, 250,000 entries/s",
            ]);
        _progress.IsReplaying.ShouldBeTrue();
    }

    [Fact]
    public void Entries_after_the_start_are_not_reported()
    {
        _progress.OnRecovered(new LogIndex(10), new LogIndex(20));
        Applies(15);
        _time.AdvanceTo(TimeSpan.FromMilliseconds(2_000));
        Applies(20);
        _time.AdvanceTo(TimeSpan.FromMilliseconds(4_000));
        Applies(30);

        _said.ShouldBeEmpty();
        _progress.IsReplaying.ShouldBeFalse();
    }

    [Fact]
    public void Truncated_entries_do_not_count()
    {
        _progress.OnRecovered(new LogIndex(10), new LogIndex(20));
        _progress.OnApplied(new LogIndex(15), new LogIndex(18));
        _time.AdvanceTo(TimeSpan.FromMilliseconds(2_000));
        _progress.OnApplied(new LogIndex(18), new LogIndex(18));
        _time.AdvanceTo(TimeSpan.FromMilliseconds(4_000));
        _progress.OnApplied(new LogIndex(19), new LogIndex(19));

        _said.ShouldBeEmpty();
        _progress.IsReplaying.ShouldBeFalse();
    }

    private void Applies(ulong index) => _progress.OnApplied(new LogIndex(index), new LogIndex(2_000_000));
}
