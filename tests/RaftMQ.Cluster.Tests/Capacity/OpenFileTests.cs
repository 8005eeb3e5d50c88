using System.Net.Sockets;
using RaftMQ.Cluster.Tests.Support;

namespace RaftMQ.Cluster.Tests.Capacity;

/// <summary>A node reserves the file descriptors that it needs, however many clients connect.</summary>
[Collection(QuietMachine.Name)]
public sealed class OpenFileTests
{
    private const int LowFileLimit = 512;
    private const int IdleClients = 400;

    // More than one segment of the log, so that the node has to open files.
    private const int Messages = 20;

    private static readonly string Message = new('m', 900_000);

    [Fact, Slow]
    public async Task A_node_with_a_low_file_limit_works_while_idle_clients_use_all_connections()
    {
        using var cluster = new ServeCluster(1, machines: [Machine.OnLoopback(1)[0] with { OpenFiles = LowFileLimit }]);
        NodeClient node = await cluster.StartAllAsync();
        (await node.CreateAsync("orders")).IsDone.ShouldBeTrue();
        using var idle = new IdleConnections(node, IdleClients);

        for (int i = 0; i < Messages; i++)
        {
            (await node.PublishAsync("orders", Message)).IsDone.ShouldBeTrue(cluster.Outputs());
        }

        cluster.Kill(1);
        idle.KeepComing();
        cluster.Start(1);
        await cluster.UntilLoggedAsync(1, LogEvent.LeadershipGained);
        idle.Dispose();
        await Eventually.TrueAsync(async () => (await node.PopAsync("orders")).Message == Message, cluster.Outputs);
        cluster.Process(1).Output.LinesOf(LogEvent.FewOpenFiles).ShouldHaveSingleItem().ShouldContain($"{LowFileLimit}");
    }

    [Fact, Slow]
    public async Task A_file_limit_that_is_too_low_prevents_a_start()
    {
        using var cluster = new ServeCluster(1, machines: [Machine.OnLoopback(1)[0] with { OpenFiles = 256 }]);

        RaftMqProcess process = cluster.Start(1);

        (await process.ExitAsync()).ShouldBe(2);
        process.Process.WaitForExit();
        process.Output.ShouldMatch(@"\b256\b.*\b512\b");
    }

    /// <summary>Connections that send nothing.</summary>
    private sealed class IdleConnections(NodeClient node, int count) : IDisposable
    {
        private readonly Socket[] _sockets = [.. Enumerable.Range(0, count).Select(_ => Dial(node))];
        private readonly CancellationTokenSource _stopped = new();
        private Task _coming = Task.CompletedTask;

        /// <summary>Opens a new connection whenever a connection has ended.</summary>
        public void KeepComing() => _coming = Task.Run(async () =>
        {
            using var rounds = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
            while (!_stopped.IsCancellationRequested && await rounds.WaitForNextTickAsync())
            {
                for (int i = 0; i < _sockets.Length; i++)
                {
                    if (!_sockets[i].Connected || _sockets[i].Poll(0, SelectMode.SelectRead))
                    {
                        _sockets[i].Dispose();
                        _sockets[i] = Dial(node);
                    }
                }
            }
        });

        public void Dispose()
        {
            _stopped.Cancel();
            _coming.Wait();
            Array.ForEach(_sockets, socket => socket.Dispose());
        }

        private static Socket Dial(NodeClient node)
        {
            var socket = new Socket(node.Address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { Blocking = false };
            try
            {
                socket.Connect(node.Address);
            }
            catch (SocketException)
            {
                // In progress, or refused. The next check decides.
            }

            return socket;
        }
    }
}
