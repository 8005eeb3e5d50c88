using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.Time.Testing;
using RaftMQ.Consensus;
using RaftMQ.Node;
using RaftMQ.Server.Processes;
using RaftMQ.Storage.Files;

namespace RaftMQ.Integration.Tests.Server.Processes;

/// <summary>A start or a stop gets more time while it makes progress, and only then.</summary>
public sealed class ServiceManagerTests : IDisposable
{
    private const string ExtendsStart = "EXTEND_TIMEOUT_USEC=300000000";

    private readonly string _folder = Directory.CreateTempSubdirectory().FullName;
    private readonly WatchedClock _clock = new();
    private readonly TaskCompletionSource _done = new();
    private readonly Socket _systemd;
    private readonly ServiceManager _manager;
    private long _writes;

    public ServiceManagerTests()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "systemd runs only on Linux");
        string path = Path.Combine(_folder, "notify");
        _systemd = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        _systemd.Bind(new UnixDomainSocketEndPoint(path));
        _manager = new ServiceManager(path, _clock);
    }

    public void Dispose()
    {
        _systemd.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Theory]
    [InlineData("reads its log", true)]
    [InlineData("replays its log", true)]
    [InlineData("receives a snapshot", true)]
    [InlineData("checks a snapshot", true)]
    [InlineData("checks its files in the background", false)]
    [InlineData("hangs", false)]
    public async Task A_start_is_extended_while_it_makes_progress(string activity, bool isExtended)
    {
        var files = new PhysicalFileSystem(_folder);
        using IFile file = files.Create("file");
        var status = new NodeStatus
        {
            Phase = activity is "reads its log" or "hangs" ? NodePhase.Recovering : NodePhase.Member,
            Leader = new NodeId(2),
            IsCatchingUp = activity == "checks a snapshot",
        };
        Task reporting = _manager.ReportStartAsync(() => status, files, _done.Task, new TaskCompletionSource().Task);

        List<string> told = await PassAsync(seconds: 20, reporting, () =>
        {
            switch (activity)
            {
                case "replays its log":
                    status = status with { AppliedIndex = status.AppliedIndex.Next };
                    break;
                case "receives a snapshot":
                    file.Write(0, [1]);
                    break;
                case not "hangs":
                    file.Read(0, new byte[1]);
                    break;
            }
        });

        told.ShouldBe(Enumerable.Repeat(ExtendsStart, isExtended ? 10 : 0));
        _done.SetResult();
        await reporting;
        Receive().ShouldBe(["READY=1"]);
    }

    [Theory]
    [InlineData(false, 6)]
    [InlineData(true, 599)]
    public async Task A_stop_goes_on_while_the_disk_completes_writes_and_ends_when_it_stalls(bool isRewriting, int secondsOfWrite)
    {
        Task<TimeSpan?> watching = new StopWatchdog(() => _writes, () => isRewriting, _manager, _clock).WaitAsync(_done.Task);

        for (int write = 0; write < 3; write++)
        {
            (await PassAsync(secondsOfWrite, watching)).Count.ShouldBeGreaterThanOrEqualTo(secondsOfWrite - 1);
            watching.IsCompleted.ShouldBeFalse();
            _writes++;
        }

        await PassAsync(secondsOfWrite + 3, watching);
        watching.IsCompleted.ShouldBeTrue();
        (await watching).ShouldNotBeNull();
    }

    /// <summary>Advances the clock in seconds, and lets the watcher finish each of its turns.</summary>
    private async Task<List<string>> PassAsync(int seconds, Task watcher, Action? eachSecond = null)
    {
        List<string> told = [];
        for (int second = 0; second < seconds && !watcher.IsCompleted; second++)
        {
            eachSecond?.Invoke();
            Task waitsAgain = _clock.NextPoll();
            _clock.Advance(TimeSpan.FromSeconds(1));
            await Task.WhenAny(waitsAgain, watcher);
            told.AddRange(Receive());
        }

        return told;
    }

    private IEnumerable<string> Receive()
    {
        byte[] buffer = new byte[100];
        while (_systemd.Available > 0)
        {
            yield return Encoding.ASCII.GetString(buffer, 0, _systemd.Receive(buffer));
        }
    }

    private sealed class WatchedClock : FakeTimeProvider
    {
        private volatile TaskCompletionSource? _poll;

        /// <summary>Completes when the next timer of less than a second is set.</summary>
        public Task NextPoll() => (_poll = new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            ITimer timer = base.CreateTimer(callback, state, dueTime, period);
            if (dueTime < TimeSpan.FromSeconds(1))
            {
                _poll?.TrySetResult();
            }

            return timer;
        }
    }
}
