using RaftMQ.Queues.Limits;

namespace RaftMQ.Integration.Tests.Connections.Listening;

public sealed class ConnectionQuotasTests : ConnectionTest
{
    [Fact]
    public async Task The_lowest_limit_of_the_node_holds_and_freed_places_can_be_used_again()
    {
        Handler.Quotas.SetLimitOfNode(Resource.Channels, 20);
        Handler.Quotas.SetLimitOfNode(Resource.Channels, 50);

        int admitted = await AdmitAsync();
        admitted.ShouldBeInRange(10, 20);
        Handler.Quotas.Remove(Connection.Session, Resource.Channels, 3);

        (await AdmitAsync()).ShouldBe(3);
        Handler.Quotas.Remove(Connection.Session, Resource.Channels, admitted);
    }

    private async Task<int> AdmitAsync()
    {
        int admitted = 0;
        for (int i = 0; i < 60; i++)
        {
            admitted += await Handler.Quotas.TryAddAsync(Connection.Session, Resource.Channels) is null ? 1 : 0;
        }

        return admitted;
    }
}
