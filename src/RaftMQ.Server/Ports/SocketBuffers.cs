namespace RaftMQ.Server.Ports;

/// <summary>
/// The buffers of client sockets. Kestrel receives into one buffer with each system call. With its own buffers of 4 KiB, a
/// message of 1 MiB needs 256 calls.
/// </summary>
/// <param name="blockBytes">The minimum size of a buffer. An idle connection holds no buffer.</param>
internal sealed class SocketBuffers(int blockBytes) : MemoryPool<byte>, IMemoryPoolFactory<byte>
{
    public override int MaxBufferSize => blockBytes;

    public MemoryPool<byte> Create(MemoryPoolOptions? options = null) => this;

    public override IMemoryOwner<byte> Rent(int minBufferSize = -1) => Shared.Rent(Math.Max(minBufferSize, blockBytes));

    protected override void Dispose(bool disposing)
    {
        // The shared pool owns the buffers.
    }
}
