using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging.Abstractions;
using RaftMQ.Broker;
using RaftMQ.Broker.Cluster;
using RaftMQ.Broker.Problems;
using RaftMQ.Broker.Security;
using RaftMQ.Broker.Session;
using RaftMQ.Connections;
using RaftMQ.Connections.Listening;
using RaftMQ.Contracts;

namespace RaftMQ.Integration.Tests.Connections;

/// <summary>A test with one node, and an open connection that has no wire format. The test calls the parts itself.</summary>
public abstract class ConnectionTest : IAsyncLifetime
{
    private readonly List<IDisposable> _parts = [];

    private protected TestCluster Cluster { get; private set; } = null!;

    protected ProtocolHandler Handler { get; private set; } = null!;

    private protected BareConnection Connection { get; private set; } = null!;

    /// <summary>The bytes that the client sends.</summary>
    protected Pipe Incoming { get; } = new();

    public async ValueTask InitializeAsync()
    {
        Cluster = await TestCluster.StartAsync();
        Handler = new BareHandler(Cluster.BrokerOf(1));
        await using RabbitMQ.Client.IConnection login = await Cluster.ConnectAsync();
        await TestCluster.EventuallyAsync(() => Cluster.Clients.Count == 1);
        IListedClient guest = Cluster.Clients.All.Single();
        var socket = new DefaultConnectionContext { Transport = new Pipes(Incoming.Reader, PipeWriter.Create(Stream.Null)) };
        Connection = new BareConnection(socket, Handler);
        Connection.TryOpen(new ConnectedSession(Handler.Broker, guest.Caller, Connection, guest.VirtualHost)).ShouldBeTrue();
    }

    public async ValueTask DisposeAsync()
    {
        _parts.ForEach(part => part.Dispose());
        Connection.Dispose();
        await Cluster.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    /// <summary>Disposes a part at the end of the test. The cluster then checks that all memory is free.</summary>
    protected T Own<T>(T part)
        where T : IDisposable
    {
        _parts.Add(part);
        return part;
    }

    protected long BytesOf(MemoryUse use) => Connection.Memory.BytesOf(use);

    private protected sealed class BareConnection(ConnectionContext socket, ProtocolHandler handler)
        : ClientConnection(socket, handler)
    {
        public Action OnSilent { get; set; } = () => { };

        public override void CloseAsSilent(string reason) => OnSilent();

        public override void Close(SessionEnd reason) => End();

        public override void Dismiss(Dismissal reason) => End();

        public override ClientErrorReport DescribeRefusedLogin(in Credentials shown, Problem problem) =>
            throw new NotSupportedException();

        protected override void CloseForLackOfMemory() => End();

        protected override void CloseAfterInternalError() => End();

        protected override Task ServeAsync() => Task.CompletedTask;

        protected override bool TryCloseWithRefusal(Exception error) => false;

        protected override Task EndAsync() => Task.CompletedTask;
    }

    private sealed record Pipes(PipeReader Input, PipeWriter Output) : IDuplexPipe;

    private sealed class BareHandler(MessageBroker broker)
        : ProtocolHandler("bare", broker, new ConnectionOptions(), NullLogger.Instance)
    {
        protected override Task ServeAsync(ConnectionContext socket, CancellationToken stopping) => Task.CompletedTask;
    }
}
