namespace RaftMQ.Broker.Publishing;

/// <summary>A channel as the <see cref="PublishPipeline"/> knows it: the listener for its results, and its end.</summary>
internal sealed class PublishChannel(IPublishListener listener)
{
    public IPublishListener Listener => listener;

    /// <summary>The position of the first message that has closed the channel, or was dropped; null for none.</summary>
    public long? EndedAt { get; set; }
}

/// <summary>Receives the results of a <see cref="Publisher"/>, in the order of its messages.</summary>
public interface IPublishListener
{
    /// <summary>Whether the client can no longer receive results. The publisher then drops its paused messages.</summary>
    bool IsClosing { get; }

    /// <summary>Called when the next <paramref name="count"/> messages are on the disks of a majority.</summary>
    void OnStored(int count);

    /// <summary>Called when the next message was mandatory, and matched no queue.</summary>
    void OnUnroutable(in MessageContent message);

    /// <summary>Called when the next message was refused for a mistake of the client.</summary>
    /// <returns>False if the listener has closed. No later message or settlement of the channel takes effect then.</returns>
    bool OnInvalid(in MessageContent message, Problem problem);

    /// <summary>
    /// Called when the next message was refused for another reason, or its outcome is unknown. After
    /// <see cref="Reason.QueueFull"/>, other queues may have stored the message.
    /// </summary>
    /// <returns>False if the listener has closed the connection for that reason.</returns>
    bool OnRefused(Problem problem);

    /// <summary>Called when the next message was paused, and is dropped. It gets no result.</summary>
    void OnDropped();

    /// <summary>Sends the results that the listener has buffered. Called when no further result is ready.</summary>
    void Flush();
}
