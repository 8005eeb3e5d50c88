namespace RaftMQ.Http;

/// <summary>The state and the services that all endpoints of a node share.</summary>
public sealed class HttpService : IHttpLoad
{
    public HttpService(MessageBroker broker, NodeMonitor monitor, ClientConnections connections)
    {
        (Access, Monitor, Connections) = (broker, monitor, connections);
        Bodies = new RequestReader(broker.Memory.GuaranteedBytes);
        monitor.Http = this;
        broker.PortLimits.Add(connections.ReportLimits);
    }

    /// <summary>
    /// Allows one import at a time, because each holds a copy of the definitions. The limit of connections bounds the queue.
    /// </summary>
    internal FairSemaphore Imports { get; } = new(1, 1);

    public MessageBroker Access { get; }

    int IHttpLoad.ConnectionCount => Connections.Count;

    int IHttpLoad.MaxConnections => Connections.Options.MaxConnections;

    CancellationToken IHttpLoad.Draining => Connections.Draining;

    internal NodeMonitor Monitor { get; }

    internal ClientConnections Connections { get; }

    internal string Version => Access.Version;

    internal RequestReader Bodies { get; }

    /// <summary>
    /// The maximum size of a JSON body in bytes. On a node with little memory, this is only about twice the size of the largest
    /// message.
    /// </summary>
    internal int MaxJsonBytes => HttpLimits.MaxJsonBytes(Limits, Access.Memory.GuaranteedBytes);

    /// <inheritdoc cref="MessageBroker.Limits"/>
    internal EngineLimits Limits => Access.Limits;
}
