using RaftMQ.Consensus;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Publishes;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests.Requests;

/// <summary>The size limits of messages and of log entries are consistent.</summary>
public sealed class LargestRequestTests
{
    [Fact]
    public void The_largest_message_with_the_longest_names_fits_into_a_log_entry()
    {
        byte[] name = new byte[255];
        Array.Fill(name, (byte)'a');
        var publish = new Publish(new MessageContent(name, name, new byte[MessageContent.MaxBodyBytes])
        {
            Properties = new byte[MessageContent.MaxPropertyBytes],
        })
        {
            VirtualHost = uint.MaxValue,
            DelayMs = 1,
            TimeToLiveMs = 1,
            Id = name,
        };

        var request = QueueRequest.Of(publish, name);

        (request.Encoded.Length + BatchWriter.OverheadBytes).ShouldBeLessThanOrEqualTo(LogEntry.MaxPayloadBytes);
    }
}
