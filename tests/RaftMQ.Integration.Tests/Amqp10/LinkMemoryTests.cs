using RaftMQ.Amqp10.Sessions;
using RaftMQ.Testing.Amqp10;

namespace RaftMQ.Integration.Tests.Amqp10;

/// <summary>Memory that the books do not show: what an ended link or session keeps, and the copies of a request.</summary>
public sealed class LinkMemoryTests : Amqp10Test
{
    [Fact]
    public async Task An_ended_session_that_a_transaction_keeps_in_memory_has_no_links()
    {
        await FillAsync(1);
        RawTransaction transaction = await RawTransaction.DeclareAsync(Session);
        RawSession working = await Client.BeginAsync();
        RawDelivery delivery = await (await working.ReceiverAsync(Queue, 1)).ReceiveAsync();
        await working.SettleAsync(delivery.Id, transaction.State(Accepted));
        Amqp10Session kept = AtBroker(working);

        await working.EndAsync();

        kept.Links.ShouldBeEmpty();
        (await transaction.CommitAsync()).Name.ShouldBe("accepted");
        kept.HasMessagesInTransactions.ShouldBeFalse();
        await WhenCountsAsync(ready: 0, unacked: 0);
    }

    [Fact]
    public async Task A_link_keeps_255_bytes_of_its_name_and_long_names_stay_different()
    {
        string common = new('n', 100_000);

        foreach (string name in new[] { common + "a", common + "b", common + "a" })
        {
            await Session.SenderAsync(null, ("name", name));
        }

        var kept = AtBroker(Session).Links.OrderBy(link => link.Handle).Select(link => $"{link.Name}").ToList();
        kept.ShouldAllBe(name => name.Length == 255 && name.StartsWith("nnn", StringComparison.Ordinal));
        (kept[0] == kept[1], kept[0] == kept[2]).ShouldBe((false, true));
    }

    [Fact]
    public async Task A_long_name_is_not_cut_within_a_character()
    {
        await Session.SenderAsync(null, ("name", new string('ä', 200)));

        $"{AtBroker(Session).Links.Single().Name}".ShouldMatch("^ä{95}[0-9A-F]{64}$");
    }

    [Fact]
    public async Task A_request_may_not_be_as_large_as_a_message()
    {
        RawLink coordinator = await RawTransaction.AttachAsync(Session);

        await coordinator.SendAsync(new string('x', 300_000));

        (await ErrorAsync(Client)).ShouldBe("disposition amqp:link:message-size-exceeded");
        coordinator.Attached["max-message-size"].ShouldBe(128UL * 1024);
    }
}
