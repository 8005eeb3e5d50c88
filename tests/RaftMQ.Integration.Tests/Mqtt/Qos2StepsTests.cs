using RaftMQ.Queues.Apply;
using static RaftMQ.Integration.Tests.Mqtt.Device;

namespace RaftMQ.Integration.Tests.Mqtt;

public sealed class Qos2StepsTests : MqttTest
{
    [Theory]
    [InlineData("", 1_000)]
    [InlineData("70 [ 0001 ]", 999)]
    public async Task A_request_is_submitted_when_it_has_a_thousand_steps(string lastStep, int releasesBefore)
    {
        Device device = await SubscriberAsync("a", "t", 2);
        await (await ConnectAsync("p")).SendAsync("34 [ 't' 0007 00 ]");
        await device.ExpectAsync("34 [ 't' 0001 00 ]");
        await device.SendAsync("50 [ 0001 ]");
        await device.ExpectAsync("62 [ 0001 ]");
        string[] releases = Many(releasesBefore, id => $"62 [ {id:X4} ]");

        // The reader waits for the SUBSCRIBE, and then gets all steps in one read.
        TaskCompletionSource subscribe = await SendDelayedAsync(device, StopsTheReader);
        await device.SendAsync([.. releases, lastStep, "62 [ 7000 ]"]);
        await Eventually.PauseAsync();
        subscribe.SetResult();

        await device.ExpectAsync(["90 [ 0002 00 00 ]", "B0 [ 0003 00 00 ]", .. Many(releasesBefore, id => $"70 [ {id:X4} 92 ]")]);
        await device.ExpectAsync("70 [ 7000 92 ]");
    }

    [Fact]
    public async Task The_reader_waits_while_eight_requests_have_no_result()
    {
        Device device = await ConnectAsync("a");
        for (int round = 0; round < 2; round++)
        {
            int before = Submitted(OperationKind.SettlePackets);
            TaskCompletionSource results = HoldResults();
            for (int id = 1; id <= 8; id++)
            {
                await device.SendAsync($"62 [ {id:X4} ]");
                await TestCluster.EventuallyAsync(() => Submitted(OperationKind.SettlePackets) == before + id);
            }

            await device.SendAsync("62 [ 0009 ]");
            await Eventually.PauseAsync();

            await TestCluster.EventuallyAsync(() => ConnectionOf("a").WaitsForNode);
            Submitted(OperationKind.SettlePackets).ShouldBe(before + 8);
            results.SetResult();
            await device.ExpectAsync(Many(9, id => $"70 [ {id:X4} 92 ]"));
            await device.ExpectNothingAsync();
        }
    }

    [Fact]
    public async Task The_replies_keep_their_order_when_a_later_request_commits_first()
    {
        Device device = await ConnectAsync("a");
        TaskCompletionSource first = await SendDelayedAsync(device, "62 [ 0001 ]");
        await device.SendAsync("62 [ 0002 ]");
        await TestCluster.EventuallyAsync(() => Submitted(OperationKind.SettlePackets) == 2);
        await LetTheNodeWorkAsync();

        first.SetResult();

        await device.ExpectAsync("70 [ 0001 92 ]", "70 [ 0002 92 ]");
    }

    [Fact]
    public async Task The_place_of_a_message_is_free_only_after_the_commit_of_its_PUBCOMP()
    {
        Device device = await SubscriberAsync("a", "t", 2, "21 0001");
        await (await ConnectAsync("p")).SendAsync("34 [ 't' 0007 00 ] 34 [ 't' 0008 00 ]");
        await device.ExpectAsync("34 [ 't' 0001 00 ]");
        await device.SendAsync("50 [ 0001 ] 50 [ 0001 ]");
        await device.ExpectAsync("62 [ 0001 ]");

        TaskCompletionSource commit = await SendDelayedAsync(device, "70 [ 0001 ] 70 [ 0001 ] C0 [ ]");

        await Cluster.Clock.AdvanceUntilAsync(device.ExpectAsync("D0 [ ]"), TimeSpan.FromMilliseconds(200));
        commit.SetResult();
        await device.ExpectAsync("34 [ 't' 0002 00 ]");
    }
}
