using RaftMQ.Transport.Links;

namespace RaftMQ.Transport.Tests.Links;

/// <summary>A connection that breaks keeps the reason for the log.</summary>
public sealed class BrokenConnectionTests
{
    [Fact]
    public async Task The_reason_of_a_failed_read_is_kept()
    {
        var watch = new ConnectionWatchdog(new PeerTimeouts());
        using var connection = new PeerConnection(new BrokenStream(), remote: null, watch, CancellationToken.None);

        await Should.ThrowAsync<IOException>(async () => await connection.FillAsync());
        connection.Close("the peer closed it");

        connection.ClosedBecause.ShouldBe("Connection timed out");
        watch.Count.ShouldBe(0);
    }

    private sealed class BrokenStream : MemoryStream
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            throw new IOException("Unable to read data", new IOException("Connection timed out"));
    }
}
