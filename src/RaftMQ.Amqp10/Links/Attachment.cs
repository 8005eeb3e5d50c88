using RaftMQ.Amqp10.Filters;
using RaftMQ.Broker.Queues;
using RaftMQ.Broker.Streams;
using RaftMQ.Queues.Administration;

namespace RaftMQ.Amqp10.Links;

/// <summary>
/// Executes one <c>attach</c>: chooses the kind of link, checks its address and its permission, and sends the broker's attach.
/// That reply describes what the broker really does, and does not just echo the request. To refuse a link, the reply has no
/// terminus for the broker's end (AMQP 1.0, section 2.6.3).
/// </summary>
internal sealed class Attachment(Amqp10Session session, Attach attach)
{
    public const string NoRecovery = "link recovery is not supported; attach a new link, and send unsettled messages again";

    private const string DynamicPrefix = "amq.dyn-";

    private readonly ConnectedSession _broker = session.Session;

    /// <summary>The terminus at the broker, as the client asks for it.</summary>
    private Terminus _terminus;

    /// <summary>The link as soon as it exists, so that a refusal can end it.</summary>
    private Link? _link;
    private QueueName? _dynamicQueue;
    private QueueName? _sourceQueue;
    private bool _isPaired;

    private bool IsCoordinator => !attach.IsReceiver && attach.Target.Descriptor == Descriptor.Coordinator;

    private bool IsVolatile => _terminus.Capabilities.Contains("rabbitmq:volatile-queue"u8);

    private bool IsTopic => _terminus.Capabilities.Contains("topic"u8) || _terminus.Capabilities.Contains("temporary-topic"u8);

    private bool HasFilters => _terminus.Filters.Entries().HasNext;

    public static Amqp10Exception NoTopics() => Refusals.NotImplemented(
        "JMS topics are not supported; send to /exchanges/EXCHANGE/KEY, and receive from a queue that is bound to the exchange");

    /// <returns>The link. The caller must call <see cref="Link.OnAttachedAsync"/>.</returns>
    public async Task<Link> OpenAsync()
    {
        Amqp10Exception? refusal = null;
        try
        {
            _link = await CreateAsync();
        }
        catch (Exception refused) when (Refusals.IsRefusal(refused))
        {
            refusal = Refusals.Of(refused, _broker.VirtualHost.Name);
            _link?.Dispose();
            _link = refusal.Scope == ErrorScope.Connection ? throw refusal : new Link(session, attach);
        }

        _link.DynamicQueue = _dynamicQueue;
        _link.SourceQueue = _sourceQueue;
        _link.SetListedAddress(_terminus.Address.Span);
        if (refusal is null)
        {
            SendReply();
        }
        else
        {
            await _link.RefuseAsync(refusal, SendReply);
        }

        return _link;

        void SendReply() => session.Send(Descriptor.Attach, writer => WriteReply(writer, refusal is null));
    }

    private static Amqp10Exception Invalid(string text) => new(Conditions.InvalidField, text);

    private async Task<Link> CreateAsync()
    {
        // rcv-settle-mode has no meaning if the sender sends its messages settled. RabbitMQ's client for .NET asks for the mode
        // "second" in that case, so it is accepted there.
        if (attach.Resumes || (attach.SettlesSecond && attach.SenderSettleMode != SettleModes.Settled))
        {
            throw Refusals.NotImplemented(attach.Resumes ? NoRecovery : "rcv-settle-mode second is not supported; use first");
        }

        if (IsCoordinator)
        {
            return new CoordinatorLink(session, attach);
        }

        _terminus = attach.IsReceiver
            ? Terminus.Read(attach.Source, Descriptor.Source)
            : Terminus.Read(attach.Target, Descriptor.Target);
        if (_terminus.IsDynamic && !_terminus.Address.IsEmpty)
        {
            throw Invalid("a dynamic terminus must have no address, because the broker chooses it");
        }

        if (_terminus.Address.Span.SequenceEqual("$cbs"u8))
        {
            throw Refusals.NotImplemented("$cbs is not supported; log in with SASL PLAIN, and use a token as the password");
        }

        if (_terminus.Address.Span.SequenceEqual(ManagementLink.Address))
        {
            _isPaired = attach.Properties.Find("paired"u8).ToBoolean() == true ? true
                : throw Invalid("a link to or from /management needs the property paired");
            RefuseFilters();
            return attach.IsReceiver ? new ResponseLink(session, attach) : new ManagementLink(session, attach);
        }

        return await (attach.IsReceiver ? OpenSourceAsync() : OpenTargetAsync());
    }

    private async Task<Link> OpenTargetAsync()
    {
        if (_terminus is { IsDynamic: false, Address.IsEmpty: true })
        {
            return new PublisherLink(session, attach, target: null);
        }

        if (IsVolatile && _terminus.IsDynamic)
        {
            throw Invalid("only a receiver can create a volatile queue");
        }

        Address target = (await ResolveAsync()).Copy();
        await PublisherLink.CheckTargetAsync(_broker, target);
        bool exists = !target.IsQueue || (DirectReply.HasPrefix(target.Key.Span)
            ? await _broker.Consumers.IsReplyAwaitedAsync($"{QueueOf(target)}")
            : await _broker.Queues.FindAsync(QueueOf(target)) is not null);
        return exists ? new PublisherLink(session, attach, target)
            : throw new ProblemException(Outcomes.NoSuchQueue($"{QueueOf(target)}"));
    }

    private async Task<Link> OpenSourceAsync()
    {
        if (_terminus.IsDynamic && IsVolatile)
        {
            RefuseFilters();
            var replies = new ReplyLink(session, attach);
            SetAddress(Encoding.UTF8.GetBytes(replies.RoutingKey));
            return replies;
        }

        if (_terminus is { IsDynamic: false, Address.IsEmpty: true } || _terminus.Address.Span.SequenceEqual("/queues/"u8))
        {
            // Qpid JMS looks for a durable subscription in this way.
            throw new Amqp10Exception(Conditions.NotFound, "the link has no source; use /queues/QUEUE");
        }

        Address source = await ResolveAsync();
        QueueName name = source.IsQueue ? QueueOf(source)
            : throw Invalid("a link cannot receive from an exchange; bind a queue to it, and use /queues/QUEUE");
        _sourceQueue = name;
        QueueInfo queue = await _broker.RequireReadableQueueAsync(name);
        if (!queue.Settings.IsStream)
        {
            RefuseFilters();
            if (_terminus.DistributionMode.Is("copy"u8))
            {
                return new BrowserLink(session, attach, name);
            }
        }

        long? priority = attach.Properties.Find("rabbitmq:priority"u8).ToLong();
        if (priority is not null && queue.Settings.IsStream)
        {
            throw Invalid("a stream has no rabbitmq:priority, because each of its consumers gets all messages");
        }

        StreamArguments stream = HasFilters ? StreamFilters.Read(_terminus.Filters, $"queue '{name}'") : StreamArguments.None;
        var consumer = new ConsumerLink(session, attach, queue, _terminus);
        _link = consumer;
        await consumer.StartAsync(priority, stream);
        return consumer;
    }

    /// <summary>
    /// Refuses filters on a source that is not a stream. RabbitMQ only omits such a filter from its reply; Qpid JMS then consumes
    /// messages that do not match.
    /// </summary>
    private void RefuseFilters()
    {
        if (HasFilters)
        {
            throw Refusals.NotImplemented(
                "filters and selectors work only on streams; use a stream, or bind a queue with the keys that it should get");
        }
    }

    /// <summary>Parses the address. Creates the queue of a dynamic terminus, and a missing queue with a bare name.</summary>
    private async Task<Address> ResolveAsync()
    {
        Address? named = _terminus.IsDynamic ? null : Address.Parse(_terminus.Address);
        if (IsTopic && named is not { IsQueue: false })
        {
            throw NoTopics();
        }

        if (named is not { } address)
        {
            var name = Utf8Text.Of(QueueNames.Random(DynamicPrefix));
            await _broker.DeclareQueueAsync(
                name, default, durable: false, autoDelete: false, exclusive: true, isServerNamed: true);
            _dynamicQueue = new QueueName(name.Bytes, _broker.VirtualHost.Id);
            SetAddress(name.Bytes.Span);
            return new Address(default, name.Bytes);
        }

        // JMS and Proton have no way to declare a queue. A temporary queue that is missing has ended with its owner.
        if (address.IsBare && !_terminus.Capabilities.Contains("temporary-queue"u8))
        {
            await _broker.CreateQueueIfMissingAsync(QueueOf(address));
        }

        return address;
    }

    private QueueName QueueOf(Address address) => new(address.Key.ToArray(), _broker.VirtualHost.Id);

    private void SetAddress(ReadOnlySpan<byte> queue) =>
        _terminus = _terminus with { Address = Encoding.UTF8.GetBytes(Address.Of(queue)) };

    private void WriteReply(ValueWriter writer, bool isAccepted)
    {
        writer.Copy(attach.Name);
        writer.UInt(attach.Handle);
        writer.Boolean(!attach.IsReceiver);
        writer.UByte(_link is OutgoingLink { SendsSettled: true } ? SettleModes.Settled : attach.SenderSettleMode);

        // Echo the requested rcv-settle-mode. With any other mode, the client for Go fails and hides the reason of a refusal.
        writer.UByte(attach.SettlesSecond ? (byte)1 : (byte)0);
        if (attach.IsReceiver)
        {
            WriteTerminus(writer, isAccepted);
            writer.Copy(attach.Target);
        }
        else
        {
            writer.Copy(attach.Source);
            WriteTerminus(writer, isAccepted);
        }

        writer.Null(times: 2);
        writer.UInt(attach.IsReceiver ? 0 : null);
        writer.ULong(_link is IncomingLink incoming ? (ulong)incoming.MaxBodyBytes : 0);
        writer.Symbols(_link is PublisherLink ? ["DELAYED_DELIVERY"] : []);
        if (_isPaired)
        {
            writer.Null();
            FieldTables.WriteMap(writer, FieldTable.Of([new("paired", true)]), symbolKeys: true);
        }
    }

    private void WriteTerminus(ValueWriter writer, bool isAccepted)
    {
        if (!isAccepted)
        {
            writer.Null();
            return;
        }

        if (IsCoordinator)
        {
            writer.BeginFields(Descriptor.Coordinator);
            writer.Symbols("amqp:local-transactions", "amqp:multi-txns-per-ssn", "amqp:multi-ssns-per-txn");
            writer.End();
            return;
        }

        writer.BeginFields(attach.IsReceiver ? Descriptor.Source : Descriptor.Target);
        writer.String(_terminus.Address.IsEmpty ? null : Encoding.UTF8.GetString(_terminus.Address.Span));
        writer.Null();
        writer.Symbol("link-detach");
        writer.Null();
        writer.Boolean(_terminus.IsDynamic);
        writer.Null();
        if (attach.IsReceiver)
        {
            WriteFieldsOfSource(writer);
        }

        string[] known = ["queue", "temporary-queue", "rabbitmq:volatile-queue"];
        writer.Symbols([.. known.Where(name => _terminus.Capabilities.Contains(Encoding.ASCII.GetBytes(name)))]);
        writer.End();
    }

    private void WriteFieldsOfSource(ValueWriter writer)
    {
        writer.Symbol(_link is BrowserLink or ConsumerLink { IsOfStream: true } ? "copy" : "move");
        writer.Copy(_terminus.Filters);
        Dispositions.Write(writer, (_link as ConsumerLink)?.DefaultOutcome ?? Outcome.Released);
        writer.Symbols([.. new[] { Descriptor.Accepted, Descriptor.Rejected, Descriptor.Released, Descriptor.Modified }
            .Select(Descriptors.SymbolOf)]);
    }
}
