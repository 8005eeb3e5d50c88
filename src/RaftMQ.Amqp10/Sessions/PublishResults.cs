namespace RaftMQ.Amqp10.Sessions;

/// <summary>Turns the results of the session's <see cref="Publisher"/> into dispositions.</summary>
internal sealed class PublishResults(Amqp10Session session) : IPublishListener
{
    private const int KeptCapacity = 64;

    /// <summary>The deliveries without a result, in the order of their messages.</summary>
    private readonly Queue<(IncomingDelivery Delivery, PublisherLink Link)> _pending = [];

    /// <summary>The stored deliveries that the next disposition accepts.</summary>
    private (uint First, uint Last)? _stored;

    public bool HasPublished { get; private set; }

    /// <summary>Whether the client has sent an unsettled message, and so waits for results.</summary>
    public bool HasConfirms { get; private set; }

    public bool IsClosing => session.IsEnding;

    private Amqp10Connection Connection => session.Connection;

    /// <summary>Counts a message that has arrived in the statistics.</summary>
    public void OnPublished(in IncomingDelivery delivery, int bodyBytes)
    {
        HasPublished = true;
        HasConfirms |= !delivery.IsSettled;
        Connection.OnPublished(bodyBytes);
        Connection.Counters.Add(ClientEvent.PublishWithConfirm, delivery.IsSettled ? 0 : 1);
    }

    /// <summary>Call this just before the message goes to the publisher.</summary>
    public void Expect(in IncomingDelivery delivery, PublisherLink link) => _pending.Enqueue((delivery, link));

    /// <summary>Settles a delivery that did not go to the publisher, unless the client has settled it.</summary>
    public void Settle(in IncomingDelivery delivery, Action<ValueWriter> writeState)
    {
        if (!delivery.IsSettled)
        {
            Send(delivery.Id, delivery.Id, writeState);
        }
    }

    public void Reject(in IncomingDelivery delivery, Amqp10Exception error) => Settle(delivery, writer =>
    {
        writer.BeginFields(Descriptor.Rejected);
        error.WriteTo(writer);
        writer.End();
    });

    public void OnStored(int count)
    {
        for (int i = 0; i < count; i++)
        {
            ((uint id, bool isSettled), PublisherLink link) = Next();
            link.HasStored = true;
            if (isSettled)
            {
                continue;
            }

            if (id != _stored?.Last + 1 || id == 0)
            {
                Flush();
            }

            _stored = (_stored?.First ?? id, id);
        }
    }

    public void OnUnroutable(in MessageContent message)
    {
        (IncomingDelivery delivery, PublisherLink link) = Next();
        link.OnUnroutable(delivery);
    }

    /// <summary>The message concerns only its link, so the other links of the session go on.</summary>
    public bool OnInvalid(in MessageContent message, Problem problem)
    {
        (IncomingDelivery delivery, PublisherLink link) = NextRefused(problem);
        link.OnInvalid(delivery, Refusals.Of(problem, session.Session.VirtualHost.Name));
        return true;
    }

    public bool OnRefused(Problem problem)
    {
        bool hasConfirms = !_pending.Peek().Delivery.IsSettled;
        IncomingDelivery delivery = NextRefused(problem).Delivery;
        Amqp10Exception error = Refusals.Of(problem);

        // If the outcome is unknown, send no rejection, because a rejection tells the client that the message is not stored.
        bool isUnknown = CloseReasons.MayBeStored(problem);
        if (!isUnknown)
        {
            Reject(delivery, error);
        }

        bool mustClose = CloseReasons.ClosesPublisher(problem, hasConfirms);
        if (mustClose)
        {
            Connection.Close(error.Scope == ErrorScope.Connection ? error
                : Refusals.OfConnection(error.Condition, $"a message was refused: {error.Message}"));
        }
        else if (!hasConfirms)
        {
            Connection.Errors.RecordLostPublish(problem);
        }

        return !mustClose;
    }

    /// <summary>
    /// Nothing to do. The publisher has ended, so no later result can be mistaken for the result of a dropped message.
    /// </summary>
    public void OnDropped()
    {
    }

    public void Flush()
    {
        if (_stored is var (first, last))
        {
            _stored = null;
            Send(first, last, static writer => writer.Empty(Descriptor.Accepted));
        }
    }

    private (IncomingDelivery Delivery, PublisherLink Link) NextRefused(Problem problem)
    {
        Flush();
        RefusalCounters.RecordPublish(Connection.Protocol, problem.Reason);
        return Next();
    }

    private (IncomingDelivery Delivery, PublisherLink Link) Next()
    {
        ConnectionInvariant.Require(_pending.Count > 0, "each result belongs to a delivery");
        (IncomingDelivery delivery, PublisherLink link) = _pending.Dequeue();
        if (_pending.Count == 0 && _pending.Capacity > KeptCapacity)
        {
            _pending.TrimExcess(KeptCapacity);
        }

        // A paused message can outlive its link. The client forgets the deliveries of a closed link (2.6.6).
        return (link.HasEnded ? delivery with { IsSettled = true } : delivery, link);
    }

    private void Send(uint first, uint last, Action<ValueWriter> writeState)
    {
        Connection.Counters.Add(ClientEvent.Confirm, (int)(last - first + 1));
        session.Dispositions.Send(isReceiver: true, first, last, writeState);
    }
}

/// <summary>A message that a client sends.</summary>
/// <param name="IsSettled">Whether the client wants no result.</param>
internal readonly record struct IncomingDelivery(uint Id, bool IsSettled);
