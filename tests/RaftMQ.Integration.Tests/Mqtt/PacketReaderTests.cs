using RaftMQ.Connections.Reading;
using RaftMQ.Integration.Tests.Amqp;
using RaftMQ.Integration.Tests.Mqtt.Wire;
using RaftMQ.Mqtt.Connections;
using RaftMQ.Queues.Limits;

namespace RaftMQ.Integration.Tests.Mqtt;

public sealed class PacketReaderTests : MqttTest
{
    [Fact]
    public async Task Packets_may_be_split_at_each_byte()
    {
        string payload = string.Concat(Device.Many(124, each => $"{each:X2}"));
        string[] messages = [$"30 [ 't' 00 {payload} ]", "30 [ 't' 00 FF ]"];
        byte[] bytes = Packets.Bytes(string.Join(' ', messages));
        Device device = await SubscriberAsync("a", "t", 0);
        MeteredReader input = ConnectionOf("a").Input;

        // The first length has two bytes. The middle of its payload has nothing special.
        foreach (int cut in Enumerable.Range(1, bytes.Length - 1).Where(cut => cut is < 10 or > 127))
        {
            int reads = input.Reads;
            await device.SendAsync(bytes[..cut]);
            await TestCluster.EventuallyAsync(() => input.Reads > reads);
            await device.SendAsync(bytes[cut..]);

            await device.ExpectAsync(messages);
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_packet_other_than_PUBLISH_may_have_256_KiB(int excess)
    {
        string filters = string.Join(' ', "abc".Select(letter => $"'{new string(letter, ushort.MaxValue)}'"));
        byte[] packet = Packets.Bytes($"A2 [ 0001 00 {filters} '{new string('d', 65_524 + excess)}' ]");
        packet.Length.ShouldBe((256 * 1024) + excess);
        Device device = await ConnectAsync("a");

        // The header is enough for a refusal.
        await device.SendAsync(excess == 0 ? packet : packet[..4]);

        await (excess == 0 ? device.ExpectAsync("B0 [ 0001 00 11 11 11 11 ]") : device.ExpectCloseAsync("95"));
    }

    [Fact]
    public async Task A_PUBLISH_may_have_the_largest_payload_and_64_KiB_besides()
    {
        const int MaxBytes = 4_096;
        await Cluster.DoAsync(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxMessageBytes, MaxBytes)));
        static byte[] Publish(int valueBytes, int payloadBytes) =>
            Packets.Bytes($"32 [ 't' 0001 [ 26 'k' '{new string('v', valueBytes)}' ] {new string('0', 2 * payloadBytes)} ]");
        Publish(65_518, MaxBytes).Length.ShouldBe(MaxBytes + (64 * 1024));
        Device[] devices = [await ConnectAsync("largest"), await ConnectAsync("head"), await ConnectAsync("payload")];

        await devices[0].SendAsync(Publish(65_518, MaxBytes));
        await devices[1].SendAsync(Publish(65_519, MaxBytes)[..4]);
        await devices[2].SendAsync(Publish(0, MaxBytes + 1));

        await devices[0].ExpectAsync("40 [ 0001 ]");
        await devices[1].ExpectCloseAsync("95");
        await devices[2].ExpectCloseAsync("95");
    }

    [Fact]
    public async Task A_packet_in_pieces_counts_as_memory_and_as_progress_and_its_last_read_reserves_the_copy()
    {
        const int Bytes = 100_000;
        byte[] packet = Packets.Bytes($"32 [ 't' 0001 00 {new string('0', 2 * (Bytes - 6))} ]");
        Device device = await ConnectAsync("a");
        MeteredReader input = ConnectionOf("a").Input;
        for (int round = 0; round < 2; round++)
        {
            await UntilCountedAsync(MemoryUse.Incoming, 0, 0);
            long before = input.PayloadBytes;

            await device.SendAsync(packet[..^1]);

            await TestCluster.EventuallyAsync(() => input.PayloadBytes == before + Bytes - 1 && !input.HasUnhandledBytes);
            BytesOf(MemoryUse.Incoming).ShouldBeInRange(Bytes - 1, 2 * Bytes);

            TaskCompletionSource results = HoldResults();
            await device.SendAsync($"00 {StopsTheReader}");
            await UntilCountedAsync(MemoryUse.Incoming, Bytes, Bytes + 10_000);
            results.SetResult();
            await device.ExpectAsync("40 [ 0001 ]", "90 [ 0002 00 00 ]", "B0 [ 0003 00 00 ]");
        }
    }

    [Fact]
    public async Task No_packet_is_executed_while_the_client_does_not_read_its_replies()
    {
        Device watcher = await SubscriberAsync("w", "t", 0);
        Device device = await ConnectAsync("a");
        MqttConnection connection = ConnectionOf("a");
        byte[] megabyte = new byte[1 << 20];
        for (int i = 0; i < 16; i++)
        {
            await InTurnAsync("a", own => own.Outbox.Send(megabyte));
        }

        await device.SendAsync("30 [ 't' 00 01 ]");

        await TestCluster.EventuallyAsync(() => connection.Input.HasUnhandledBytes);
        await LetTheNodeWorkAsync();
        (connection.Input.HasUnhandledBytes, connection.Input.WaitsForMemory).ShouldBe((true, false));
        await watcher.ExpectNothingAsync();
        device.Dispose();
        await watcher.ExpectAsync("30 [ 't' 00 01 ]");
    }

    [Theory]
    [InlineData("82 [ 0002 [ {0} ] 't' 00 ]")]
    [InlineData("A2 [ 0002 [ {0} ] 't' ]")]
    public async Task A_parsed_list_of_filters_counts_as_memory_until_its_reply(string packet)
    {
        Device device = await SubscriberAsync("a", "t", 0);
        long before = BytesOf(MemoryUse.Buffered);

        TaskCompletionSource commit = await SendDelayedAsync(device, packet.Replace("{0}", $"26 'k' '{new string('v', 5_000)}'"));

        await UntilCountedAsync(MemoryUse.Buffered, before + (16 * 5_000), before + (24 * 5_000));
        commit.SetResult();
        await UntilCountedAsync(MemoryUse.Buffered, 0, before + 1_024);
        await UntilCountedAsync(MemoryUse.Incoming, 0, 0);
    }
}
