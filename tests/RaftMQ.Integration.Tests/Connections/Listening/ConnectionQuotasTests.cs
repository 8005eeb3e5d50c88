using RaftMQ.Broker.Cluster;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.VirtualHosts;

namespace RaftMQ.Integration.Tests.Connections.Listening;

public sealed class ConnectionQuotasTests : ConnectionTest
{
    [Fact]
    public async Task The_lowest_limit_of_the_node_holds_and_freed_places_can_be_used_again()
    {
        Handler.Quotas.SetLimitOfNode(Resource.Channels, 20);
        Handler.Quotas.SetLimitOfNode(Resource.Channels, 50);

        int admitted = await AdmitAsync(Connection);
        admitted.ShouldBeInRange(10, 20);
        Handler.Quotas.Remove(Connection.Session, Resource.Channels, 3);

        (await AdmitAsync(Connection)).ShouldBe(3);
        Handler.Quotas.Remove(Connection.Session, Resource.Channels, admitted);
    }

    [Theory]
    [InlineData(null, 18, "vhost '/' has used up its share of the 20 channels")]
    [InlineData("ann", 17, "user 'ann' has used up its share of the 20 channels")]
    public async Task Each_user_but_the_guest_gets_only_a_share_of_the_share_of_its_host(string? user, int share, string refusal)
    {
        Handler.Quotas.SetLimitOfNode(Resource.Channels, 20);
        Broker.Clients.Counts.AskOtherNodes = _ => throw new InvalidOperationException("nobody has a limit in the cluster");
        BareConnection client = Accept();
        Open(client, user: user);

        (await AdmitAsync(client)).ShouldBe(share);

        (await Handler.Quotas.TryAddAsync(client.Session, Resource.Channels))
            .ShouldStartWith($"number of channels opened on node has reached the maximum allowed limit; {refusal}");
    }

    [Theory]
    [InlineData(0, 3)]
    [InlineData(2, 1)]
    [InlineData(3, 0)]
    public async Task A_node_counts_a_client_before_it_asks_the_other_nodes_and_asks_only_if_needed(int elsewhere, int admitted)
    {
        List<long> countsAtQuestions = [];
        Broker.Clients.Counts.AskOtherNodes = key =>
        {
            countsAtQuestions.Add(Broker.Clients.Counts.OnThisNode(key).OfVirtualHost);
            return Task.FromResult(new ClientUse(OfUser: 100, elsewhere, OfAll: 100));
        };
        BareConnection client = Accept();
        Open(client, new VirtualHostInfo(7, default) { Limits = ResourceLimits.None.With(Resource.Channels, 3) });

        (await AdmitAsync(client)).ShouldBe(admitted);

        countsAtQuestions.ShouldAllBe(count => count >= 1 && count <= 3);
        Broker.Clients.Counts.OfVirtualHosts(Resource.Channels).ShouldBe(admitted == 0 ? [] : [(7u, (long)admitted)]);
    }

    private async Task<int> AdmitAsync(BareConnection client)
    {
        int admitted = 0;
        for (int i = 0; i < 60; i++)
        {
            admitted += await Handler.Quotas.TryAddAsync(client.Session, Resource.Channels) is null ? 1 : 0;
        }

        return admitted;
    }
}
