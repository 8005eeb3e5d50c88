using RaftMQ.Amqp.Wire;

namespace RaftMQ.Amqp.Connections;

/// <summary>Sends heartbeats, and notices that a client is silent.</summary>
/// <param name="frames">What comes from the client.</param>
/// <param name="outbox">What is sent to the client.</param>
/// <param name="abort">Ends the connection.</param>
internal sealed class Heartbeats(FrameReader frames, Outbox outbox, Action abort)
{
    /// <summary>Two heartbeats, because each has two ticks.</summary>
    private const int MaxSilentTicks = 4;

    private static readonly byte[] Heartbeat = [(byte)FrameType.Heartbeat, 0, 0, 0, 0, 0, 0, Frame.End];

    /// <param name="seconds">The time that was agreed on; 0 for no heartbeats.</param>
    /// <param name="ended">The connection has ended.</param>
    public async Task RunAsync(int seconds, CancellationToken ended)
    {
        if (seconds == 0)
        {
            return;
        }

        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(seconds / 2.0));
        using CancellationTokenRegistration stop = ended.Register(timer.Dispose);
        (int reads, int silent) = (frames.Reads, 0);
        while (await timer.WaitForNextTickAsync(CancellationToken.None))
        {
            outbox.Send(Heartbeat);
            silent = frames.WaitsForClient && reads == frames.Reads ? silent + 1 : 0;
            reads = frames.Reads;
            if (silent > MaxSilentTicks)
            {
                abort();
                return;
            }
        }
    }
}
