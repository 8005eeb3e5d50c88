using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http;

/// <summary>One node for all tests of a class, if they change nothing.</summary>
public sealed class SharedService : IAsyncLifetime
{
    internal Service Service { get; private set; } = null!;

    public async ValueTask InitializeAsync() => Service = await Service.StartAsync();

    public ValueTask DisposeAsync() => Service.DisposeAsync();
}
