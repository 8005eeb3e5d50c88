using RaftMQ.Testing.Amqp10;

namespace RaftMQ.Integration.Tests.Amqp10;

/// <summary>The work for one link does not grow with what the other links hold.</summary>
public sealed class CostlyFrameTests : Amqp10Test
{
    [Fact, Slow(Tier.Full)]
    public async Task A_link_lowers_its_credit_quickly_while_the_window_holds_back_many_deliveries()
    {
        const int Messages = 1_000, Readers = 100;
        await DeclareAsync("s", ("x-queue-type", "stream"));
        RawSession session = await (await OpenAsync()).BeginAsync(("incoming-window", 0));
        List<RawLink> links = [];
        while (links.Count < Readers)
        {
            links.Add(await session.ReceiverAsync("/queues/s", Messages));
        }

        await FillAsync(Messages, "s");
        await TestCluster.EventuallyAsync(() => Cluster.MemoryBytes > 300L * Messages * Readers);

        Task lowering = Task.Run(async () =>
        {
            for (uint credit = Messages - 1; credit > Messages / 2; credit--)
            {
                foreach (RawLink link in links)
                {
                    await link.FlowAsync(credit);
                }
            }

            await SyncAsync(session);
        });

        await lowering.WaitAsync(TestCluster.Patience);
    }
}
