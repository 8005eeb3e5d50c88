namespace RaftMQ.Queues.Mqtt;

/// <summary>
/// The latest unbroken run of messages that an MQTT queue would deliver with QoS 0, as sequence numbers from
/// <paramref name="From"/> up to, but without, <paramref name="End"/>. A queue without a length limit drops only these messages,
/// and only while more than <see cref="MqttQueues.MaxQos0Messages"/> messages wait.
/// </summary>
/// <remarks>
/// A message has no bit left for its QoS, and an index of all such messages would cost memory for each. One run is enough. If
/// all messages have QoS 0, the run is the whole queue, and the oldest message leaves. In a mix, a new message with QoS 0 is
/// always in the run, so such messages never make the queue longer than the limit.
/// </remarks>
internal readonly record struct Qos0Run(ulong From, ulong End)
{
    public const int MaxEncodedBytes = 2 * sizeof(ulong);

    public Qos0Run With(ulong sequence) => new(sequence == End ? From : sequence, sequence + 1);

    public void Write(PayloadWriter writer)
    {
        writer.UInt64(From);
        writer.UInt64(End);
    }

    public static Qos0Run Read(ref PayloadReader reader) => new(reader.UInt64(), reader.UInt64());
}
