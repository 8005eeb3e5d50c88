using Microsoft.Extensions.ObjectPool;

namespace RaftMQ.Amqp10.Links;

/// <summary>
/// A link on which the client publishes. Each message is checked before it goes to the session's publisher, because the engine
/// refuses all messages behind an invalid one, and the publisher must then repeat those messages.
/// </summary>
/// <param name="target">Null if each message names its own target in <c>to</c>.</param>
internal sealed class PublisherLink(Amqp10Session session, Attach attach, Address? target) : IncomingLink(session, attach)
{
    /// <summary>The values of the annotation <c>x-opt-jms-dest</c> for a queue, a topic and a temporary topic.</summary>
    private const long JmsQueue = 0, JmsTopic = 1, JmsTemporaryTopic = 3;

    /// <summary>A pool, because only a few of a node's links convert a message at the same time.</summary>
    private static readonly ObjectPool<InboundMessage> Converters = ObjectPool.Create<InboundMessage>();

    /// <summary>The last <c>to</c>. The copy outlives the frame while its check waits.</summary>
    private (byte[] Text, Address Address)? _lastTo;

    /// <summary>Whether a queue or a transaction has stored a message of this link.</summary>
    public bool HasStored { get; set; }

    /// <summary>Why the session must detach the link after the result of a message; otherwise null.</summary>
    public Amqp10Exception? Error { get; private set; }

    public override int MaxBodyBytes => Broker.Limits.MaxMessageBytes;

    /// <summary>
    /// The largest body plus the largest size of the other sections. The link announces only the limit of the body, because any
    /// message of that size is accepted.
    /// </summary>
    protected override int MaxMessageBytes => MaxBodyBytes + MessageContent.MaxPropertyBytes;

    protected override bool IsPaused => Connection.IsBlocked;

    private bool HasQueue => target is { IsQueue: true, Key: var queue } && !DirectReply.HasPrefix(queue.Span);

    /// <summary>As in RabbitMQ, a link ends with its queue only if it has sent to that queue.</summary>
    private bool EndsWithQueue => HasStored && HasQueue;

    /// <summary>Checks that the client may publish to a target, and that the exchange of the target exists.</summary>
    public static ValueTask CheckTargetAsync(ConnectedSession broker, Address target) => broker.CheckPublishAsync(
        NewMessage.From(broker.VirtualHost.Id, new MessageContent(target.Exchange, target.Key, default), broker.Caller));

    /// <summary>Called for a message that no queue has stored. If the target is a queue, that queue was deleted.</summary>
    public void OnUnroutable(in IncomingDelivery delivery)
    {
        if (!EndsWithQueue)
        {
            Session.Results.Settle(delivery, writer => writer.Empty(Descriptor.Released));
            return;
        }

        // RabbitMQ's clients expect the link to be detached with an error, and would not report that error if the message got an
        // outcome first.
        OnQueueMissing(new Utf8Text(target!.Value.Key));
    }

    /// <summary>Detaches the link if it ends with this queue.</summary>
    public void OnQueueMissing(Utf8Text queue)
    {
        if (EndsWithQueue && new Utf8Text(target!.Value.Key) == queue)
        {
            // RabbitMQ's client for .NET expects the error to have no description.
            DetachLater(new(Conditions.ResourceDeleted, $"the queue '{queue}' was deleted") { OmitsDescription = true });
        }
    }

    /// <summary>Called for a message that has passed the checks, but that the engine has refused.</summary>
    public void OnInvalid(in IncomingDelivery delivery, Amqp10Exception error)
    {
        if (!TryRejectAlone(delivery, error, isInTransaction: false))
        {
            DetachLater(error);
        }
    }

    protected override Amqp10Exception TooLarge() => new(
        Conditions.MessageSizeExceeded,
        $"a message is larger than the max size of {MaxBodyBytes} bytes (limits.maxMessageBytes)");

    protected override void DetachLater(Amqp10Exception error)
    {
        Error ??= error;
        Session.DetachFailedPublishers();
    }

    protected override Task RequirePermissionAsync() =>
        target is { } own ? CheckTargetAsync(Broker, own).AsTask() : Task.CompletedTask;

    protected override async ValueTask ReceiveAsync(IncomingDelivery delivery, ulong? transaction, ReadOnlyMemory<byte> message)
    {
        LocalTransaction? open = transaction is { } id ? Connection.Transactions.Require(id) : null;

        // A message waits as received bytes, which are counted. The bytes of the frame are gone after a wait.
        ValueTask space = WaitForBufferAsync(open);
        message = space.IsCompleted ? message : Keep(message);
        await space;
        await await ConvertAndAddAsync(delivery, open, message);
    }

    /// <returns>The wait for the node's window, which needs no converted message any more.</returns>
    private async ValueTask<ValueTask> ConvertAndAddAsync(
        IncomingDelivery delivery, LocalTransaction? open, ReadOnlyMemory<byte> message)
    {
        InboundMessage inbound = Converters.Get();
        try
        {
            inbound.Read(message);
            Session.Results.OnPublished(delivery, inbound.BodyBytes);
            if (inbound.BodyBytes > MaxBodyBytes)
            {
                throw TooLarge();
            }

            Address address = TargetOf(inbound);
            NewMessage published = ToMessage(inbound, address, delivery);
            bool isOfJmsQueue = target is null && address.IsBare && JmsKindOf(inbound) == JmsQueue;
            ValueTask check = CheckAsync(published, open, createsQueue: isOfJmsQueue);
            if (check.IsCompleted)
            {
                await check;
            }
            else
            {
                message = Keep(message);
                using Reservation converted = Connection.Memory.Reserve(MemoryUse.Buffered);
                converted.Add(inbound.MemoryBytes);
                await check;
                inbound.Clear();
                published = default;
                converted.Resize(inbound.MemoryBytes);
                await WaitForBufferAsync(open);
                inbound.Read(message);
                published = ToMessage(inbound, address, delivery);
            }

            return open is null ? PublishAsync(delivery, published) : AddToAsync(open, delivery, published);
        }
        catch (Exception refused) when (Refusals.IsRefusal(refused))
        {
            Amqp10Exception error = Refusals.Of(refused, Broker.VirtualHost.Name);
            open?.Fail(error.Message);
            if (error.Scope != ErrorScope.Link)
            {
                throw error;
            }

            if (!TryRejectAlone(delivery, error, isInTransaction: open is not null))
            {
                throw ToEndOfLink(error);
            }

            return ValueTask.CompletedTask;
        }
        finally
        {
            inbound.Clear();
            Converters.Return(inbound);
        }
    }

    private static long? JmsKindOf(InboundMessage inbound) =>
        inbound.Annotations.Find("x-opt-jms-dest"u8) is { IsInteger: true } kind ? kind.ToLong() : null;

    /// <summary>
    /// Rejects a message, and keeps the link if it can. Spring caches a link as long as its session lives, so after a detach all
    /// later sends would fail.
    /// </summary>
    /// <returns>False if the link must end: the client expects no outcome, or no later message could succeed.</returns>
    private bool TryRejectAlone(in IncomingDelivery delivery, Amqp10Exception error, bool isInTransaction)
    {
        // RabbitMQ's clients expect the link's error if its exchange is gone, and an earlier outcome would hide that error.
        if (target is not null && error.Condition == Conditions.NotFound && !isInTransaction)
        {
            return false;
        }

        Session.Results.Reject(delivery, error);
        bool isForbidden = error.Condition == Conditions.UnauthorizedAccess && error.Problem?.IsImpersonation != true;
        if (delivery.IsSettled || (isForbidden && (target is null || !isInTransaction)))
        {
            return false;
        }

        Connection.RecordError(ClientErrorReport.RequestRefused, error);
        return true;
    }

    private Amqp10Exception ToEndOfLink(Amqp10Exception error)
    {
        bool isOfTarget =
            error.Condition is Conditions.NotFound or Conditions.PreconditionFailed or Conditions.UnauthorizedAccess;
        error.DeliveryTag = target is null && isOfTarget && error.Problem?.IsImpersonation != true ? Tag.ToArray() : null;
        return error;
    }

    private Address TargetOf(InboundMessage inbound)
    {
        if (target is null && inbound.To.IsNull)
        {
            throw new Amqp10Exception(Conditions.PreconditionFailed, $"the link has no target, so set 'to' to {Address.Forms}");
        }

        if (target is null && (_lastTo is not { } last || !inbound.To.Is(last.Text)))
        {
            byte[] text = inbound.To.ToBytes().ToArray();
            _lastTo = (text, Address.Parse(text, Conditions.PreconditionFailed));
        }

        Address address = target ?? _lastTo!.Value.Address;
        return address.IsQueue && JmsKindOf(inbound) is JmsTopic or JmsTemporaryTopic ? throw Attachment.NoTopics() : address;
    }

    private NewMessage ToMessage(InboundMessage inbound, Address address, IncomingDelivery delivery)
    {
        NewMessage message = NewMessage.From(
            Broker.VirtualHost.Id, inbound.ToContent(address.Exchange, address.Key), Broker.Caller, Connection.WantsToImpersonate,
            keepsSections: true).WithDefaultPriority(Message.NormalPriority);
        return message with { MustRoute = !delivery.IsSettled || EndsWithQueue, MayBePartial = true };
    }

    private async ValueTask CheckAsync(NewMessage message, LocalTransaction? transaction, bool createsQueue)
    {
        if (createsQueue)
        {
            await Broker.CreateTargetIfMissingAsync(new Utf8Text(message.Content.RoutingKey));
        }

        await (transaction?.Work.CheckAsync(message) ?? Broker.CheckPublishAsync(message));
    }

    private ValueTask WaitForBufferAsync(LocalTransaction? transaction) =>
        transaction is null ? Session.Publisher.WaitForBufferAsync() : ValueTask.CompletedTask;

    private ValueTask PublishAsync(IncomingDelivery delivery, in NewMessage message)
    {
        if (delivery.IsSettled)
        {
            Connection.RecordUnconfirmedPublish(message);
        }

        Session.Results.Expect(delivery, this);
        return Session.Publisher.AddAsync(message);
    }

    /// <summary>
    /// Whether the commit is refused if no queue gets the message. That holds for a message that is addressed to a queue, but not
    /// for a reply to a server-named queue in <c>to</c>: its caller may have left, and every retry would be refused again.
    /// </summary>
    private bool NeedsQueueAtCommit(in MessageContent content) =>
        HasQueue || (content.Exchange.IsEmpty && !content.RoutingKey.Span.StartsWith("amq."u8));

    /// <summary>The outcome is provisional, and holds if the transaction is committed.</summary>
    private ValueTask AddToAsync(LocalTransaction transaction, IncomingDelivery delivery, in NewMessage message)
    {
        transaction.Publish(message with { MustRoute = NeedsQueueAtCommit(message.Content) });
        HasStored = true;
        Session.Results.Settle(delivery, writer =>
        {
            writer.BeginFields(Descriptor.TransactionalState);
            DeliveryState.WriteTransaction(writer, transaction.Id);
            writer.Empty(Descriptor.Accepted);
            writer.End();
        });
        return ValueTask.CompletedTask;
    }
}
