using System.Buffers;
using System.IO.Pipelines;

namespace RaftMQ.Integration.Tests.Connections.Reading;

public sealed class MeteredReaderTests : ConnectionTest
{
    private const int FrameBytes = 10;

    [Fact]
    public async Task An_incomplete_frame_counts_as_memory_and_as_progress_until_it_is_handled()
    {
        int sentBytes = 0;
        foreach (int bytes in (int[])[3, 4, 3, 25, 5])
        {
            sentBytes += bytes;
            await Incoming.Writer.WriteAsync(new byte[bytes]);
            ReadResult read = await Connection.Input.ReadAsync();
            Connection.HasPendingInput().ShouldBeTrue();

            (await Connection.Input.HandleAsync<int>(read, TryTake, _ => new(true))).ShouldBeTrue();

            Connection.HasPendingInput().ShouldBeFalse();
            Connection.TransferredBytes.ShouldBe(sentBytes);
            BytesOf(MemoryUse.Incoming).ShouldBe(2 * (sentBytes % FrameBytes));
        }
    }

    [Fact]
    public async Task The_frames_behind_a_stop_are_read_again_without_new_bytes()
    {
        await Incoming.Writer.WriteAsync(new byte[3 * FrameBytes]);
        ReadResult read = await Connection.Input.ReadAsync();

        (await Connection.Input.HandleAsync<int>(read, TryTake, _ => new(false))).ShouldBeFalse();

        Incoming.Reader.TryRead(out read).ShouldBeTrue();
        read.Buffer.Length.ShouldBe(2 * FrameBytes);
    }

    [Theory]
    [InlineData("ST", true)]
    [InlineData("SX", false)]
    public async Task A_closing_connection_finds_a_last_frame_that_arrives_in_two_reads(string rest, bool isFound)
    {
        await Incoming.Writer.WriteAsync("some bytes LA"u8.ToArray());
        Task<bool> found = Connection.Input.DiscardAsync("LAST"u8.ToArray(), Timeout.InfiniteTimeSpan);

        await Incoming.Writer.WriteAsync(System.Text.Encoding.UTF8.GetBytes(rest));
        await Incoming.Writer.CompleteAsync();

        (await found.WaitAsync(TestCluster.Patience)).ShouldBe(isFound);
    }

    [Theory]
    [InlineData(0, 0, 0, 10_000, ByteBudget.SmallBytes)]
    [InlineData(100_000, 0, 0, 10, ByteBudget.SmallBytes)]
    [InlineData(100_000, 0, 0, 10_000, 10_000)]
    [InlineData(100_000, 0, 3_000, 10_000, 10_000)]
    [InlineData(100_000, 90_000, 0, 9_999, 9_999)]
    [InlineData(100_000, 90_000, 0, 10_000, 100_000)]
    [InlineData(100_000, 120_000, 0, 1, 100_000)]
    public async Task A_read_reserves_the_bytes_that_it_adds_to_a_message_or_the_whole_message_if_it_may_complete_it(
        int announcedBytes, int keptBytes, int partialBytes, int arrivedBytes, int reservedBytes)
    {
        Connection.Input.OnMessageBegun(announcedBytes);
        Connection.Input.OnMessageBegun(500_000);
        Connection.Input.OnMessageEnded(500_000);
        Own(Connection.Memory.Reserve(MemoryUse.Incoming)).Add(keptBytes);
        Connection.Input.Wake();
        Connection.Input.AdvanceTo((await SendAndReadAsync(partialBytes)).Buffer, needsMore: true);
        long bytesBefore = BytesOf(MemoryUse.Incoming);

        await SendAndReadAsync(arrivedBytes);

        (BytesOf(MemoryUse.Incoming) - bytesBefore).ShouldBe(reservedBytes);
    }

    [Fact]
    public async Task A_read_that_may_complete_interleaved_messages_reserves_only_one_of_them()
    {
        for (int channel = 0; channel < 10; channel++)
        {
            Connection.Input.OnMessageBegun(10_000);
        }

        Own(Connection.Memory.Reserve(MemoryUse.Incoming)).Add(99_990);

        await SendAndReadAsync(10);

        BytesOf(MemoryUse.Incoming).ShouldBe(99_990 + 10_000);
    }

    [Theory]
    [InlineData(5_536, false)]
    [InlineData(5_537, true)]
    public async Task A_read_waits_until_its_bytes_fit_into_the_memory(int arrivedBytes, bool waits)
    {
        Reservation others = UseUpMemory();
        Connection.Input.OnMessageBegun(1_000_000);
        Own(Connection.Memory.Reserve(MemoryUse.Incoming)).Add(60_000);

        Task<ReadResult> read = SendAndReadAsync(arrivedBytes);

        (read.IsCompleted, Connection.Input.WaitsForMemory, Connection.Input.HasUnhandledBytes).ShouldBe((!waits, waits, true));
        others.Dispose();
        await read.WaitAsync(TestCluster.Patience);
        (Connection.Input.WaitsForMemory, BytesOf(MemoryUse.Incoming)).ShouldBe((false, 60_000L + arrivedBytes));

        // A wait that has succeeded does not cancel later waits.
        others = MakeMemoryScarce();
        others.Resize(Broker.Memory.Limit);
        Task<Reservation> parsed = Connection.Input.ReserveAsync(100_000).AsTask();
        parsed.IsCompleted.ShouldBeFalse();
        others.Dispose();
        Own(await parsed.WaitAsync(TestCluster.Patience)).Bytes.ShouldBe(100_000);
    }

    [Fact]
    public async Task Neither_a_handshake_nor_a_client_that_has_disconnected_waits_for_memory()
    {
        BareConnection opening = Accept();
        UseUpMemory();
        Own(opening.Memory.Reserve(MemoryUse.Incoming)).Add(100_000);
        await opening.Client.Incoming.Writer.WriteAsync(new byte[1]);
        opening.Input.ReadAsync().AsTask().IsCompleted.ShouldBeTrue();
        Own(Connection.Memory.Reserve(MemoryUse.Incoming)).Add(100_000);
        Task<ReadResult> read = SendAndReadAsync(1);
        await AdvanceUntilAsync(() => Connection.IsBlocked);

        Socket.Disconnect();

        await AdvanceUntilAsync(() => read.IsCompleted);
        Connection.Input.AdvanceTo((await read).Buffer, needsMore: true);
        SendAndReadAsync(1).IsCompletedSuccessfully.ShouldBeTrue();
    }

    [Fact]
    public async Task A_client_that_has_disconnected_is_not_read_on_beyond_the_share_of_its_tenant()
    {
        Own(Connection.Memory.Reserve(MemoryUse.Incoming)).Add(100_000);
        UseUpMemory();
        Own(Accept().Memory.Reserve(MemoryUse.Incoming)).Add(Broker.Memory.Limit);
        Task<ReadResult> read = SendAndReadAsync(1);
        await AdvanceUntilAsync(() => Connection.IsBlocked);

        Socket.Disconnect();

        await AdvanceUntilAsync(() => read.IsCompleted);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => read);
        Connection.Input.HasUnhandledBytes.ShouldBeFalse();
    }

    [Fact]
    public async Task A_parsed_frame_gets_no_memory_if_its_client_disconnects_while_it_waits()
    {
        UseUpMemory();
        Own(await Connection.Input.ReserveAsync(1_000));
        Task<Reservation> parsed = Connection.Input.ReserveAsync(100_000).AsTask();
        Connection.Input.WaitsForMemory.ShouldBeTrue();

        Socket.Disconnect();

        await AdvanceUntilAsync(() => parsed.IsCompleted);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => parsed);
        BytesOf(MemoryUse.Incoming).ShouldBe(1_000);
    }

    [Theory]
    [InlineData(false, 5_000, 5_000, "4")]
    [InlineData(true, 0, 0, "4")]
    [InlineData(true, 4_096, 0, "22")]
    [InlineData(true, 4_097, 0, "1111")]
    [InlineData(true, 0, 4_096, "22")]
    [InlineData(true, 0, 4_097, "1111")]
    public async Task While_memory_is_scarce_a_new_read_follows_frames_that_keep_or_announce_many_bytes(
        bool isScarce, int keptBytes, int announcedBytes, string framesOfEachRead)
    {
        MakeMemoryScarce(isScarce);
        Reservation kept = Own(Connection.Memory.Reserve(MemoryUse.Incoming));
        await Incoming.Writer.WriteAsync(new byte[4 * FrameBytes]);
        List<int> frames = [];
        while (frames.Sum() < 4)
        {
            frames.Add(0);
            ReadResult read = await Connection.Input.ReadAsync().AsTask().WaitAsync(TestCluster.Patience);
            (await Connection.Input.HandleAsync<int>(read, TryTake, HandleAsync)).ShouldBeTrue();
            (BytesOf(MemoryUse.Incoming), Connection.TransferredBytes).ShouldBe((kept.Bytes, frames.Sum() * FrameBytes));
        }

        string.Concat(frames).ShouldBe(framesOfEachRead);

        ValueTask<bool> HandleAsync(int bytes)
        {
            frames[^1]++;
            kept.Add(keptBytes);
            Connection.Input.OnMessageBegun(announcedBytes);
            return new(true);
        }
    }

    [Fact]
    public async Task While_memory_is_scarce_a_connection_holds_nothing_between_two_large_messages()
    {
        MakeMemoryScarce();
        Connection.Input.OnMessageBegun(5_000);
        Reservation message = Own(Connection.Memory.Reserve(MemoryUse.Incoming));
        message.Add(5_000 - FrameBytes);
        int frames = 0;

        await Connection.Input.HandleAsync<int>(await SendAndReadAsync(3 * FrameBytes), TryTake, _ =>
        {
            frames++;
            message.Resize(0);
            Connection.Input.OnMessageEnded(5_000);
            return new(true);
        });

        (frames, BytesOf(MemoryUse.Incoming)).ShouldBe((1, 0));
    }

    [Fact]
    public async Task A_frame_that_fails_is_consumed_and_the_end_of_the_input_stops_the_reader_after_the_last_frame()
    {
        ReadResult read = await SendAndReadAsync((2 * FrameBytes) + 1);
        await Assert.ThrowsAsync<FormatException>(
            () => Connection.Input.HandleAsync<int>(read, TryTake, _ => throw new FormatException()).AsTask());
        await Incoming.Writer.CompleteAsync();

        read = await Connection.Input.ReadAsync();

        (await Connection.Input.HandleAsync<int>(read, TryTake, _ => new(true))).ShouldBeFalse();
        Connection.TransferredBytes.ShouldBe((2 * FrameBytes) + 1);
    }

    [Fact]
    public async Task Without_a_last_frame_the_input_is_discarded_until_the_client_is_silent()
    {
        // This write ends only when the node has consumed the bytes.
        Task written = Incoming.Writer.WriteAsync(new byte[100_000]).AsTask();

        Task<bool> found = Connection.Input.DiscardAsync(default, Second);

        await written.WaitAsync(TestCluster.Patience);
        Clock.Advance(0.9 * Second);
        found.IsCompleted.ShouldBeFalse();
        await AdvanceUntilAsync(() => found.IsCompleted);
        (await found).ShouldBeFalse();
    }

    [Fact]
    public async Task A_reader_whose_tenant_has_used_up_its_time_gives_up_its_thread_before_the_next_frame()
    {
        ReadResult read = await SendAndReadAsync(FrameBytes);
        bool isInCall = true;

        // On an exclusive scheduler, no other thread can end the wait before the call has returned.
        Task<bool> isHandledLater = await Task.Factory.StartNew(
            Call, CancellationToken.None, TaskCreationOptions.None, new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler);

        (await isHandledLater).ShouldBeTrue();

        Task<bool> Call()
        {
            Connection.Memory.Time!.Enter();
            UseUpTimeSlice();
            Task<bool> handled = Connection.Input.HandleAsync<int>(read, TryTake, _ => new(!isInCall)).AsTask();
            isInCall = false;
            return handled;
        }
    }

    private async Task<ReadResult> SendAndReadAsync(int bytes)
    {
        await Incoming.Writer.WriteAsync(new byte[bytes]);
        return await Connection.Input.ReadAsync();
    }

    private bool TryTake(ref ReadOnlySequence<byte> rest, out int bytes)
    {
        bytes = rest.Length < FrameBytes ? 0 : FrameBytes;
        rest = rest.Slice(bytes);
        Connection.Input.OnFrame(bytes);
        return bytes > 0;
    }
}
