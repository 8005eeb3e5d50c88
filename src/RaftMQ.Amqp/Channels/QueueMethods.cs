using System.Buffers.Text;
using System.Security.Cryptography;
using RaftMQ.Amqp.Connections;
using RaftMQ.Amqp.Wire;
using RaftMQ.Broker;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Results;

namespace RaftMQ.Amqp.Channels;

/// <summary>The methods of the class queue.</summary>
internal sealed class QueueMethods(AmqpChannel channel)
{
    private const int Passive = 1;
    private const int Durable = 2;
    private const int Exclusive = 4;
    private const int AutoDelete = 8;
    private const int NoWait = 16;
    private const int RandomBytes = 16;

    /// <summary>
    /// How long a locked queue is tried again. A client that has just lost its connection declares
    /// its exclusive queues again, and the cluster may still take the old connection for alive.
    /// </summary>
    private const int LockedMs = 2_000;
    private const int LockedRetryMs = 50;

    /// <summary>The queue that the channel has declared last. An empty name stands for
    /// it.</summary>
    private QueueName _last;

    public ValueTask HandleAsync(AmqpMethod method, ReadOnlyMemory<byte> payload) => method switch
    {
        AmqpMethod.QueueDeclare => DeclareAsync(payload),
        AmqpMethod.QueueBind => BindAsync(payload, removes: false),
        AmqpMethod.QueueUnbind => BindAsync(payload, removes: true),
        AmqpMethod.QueuePurge => PurgeAsync(payload),
        AmqpMethod.QueueDelete => DeleteAsync(payload),
        _ => throw new AmqpException(ReplyCode.CommandInvalid, $"unexpected method {method}"),
    };

    /// <summary>The queue of a name; an empty one stands for the queue declared last.</summary>
    public QueueName Named(ReadOnlyMemory<byte> name) =>
        !name.IsEmpty ? channel.Session.QueueNamed(name.ToArray())
            : !_last.Utf8.IsEmpty ? _last
            : throw new AmqpException(ReplyCode.NotFound, "no previously declared queue");

    private async ValueTask DeclareAsync(ReadOnlyMemory<byte> payload)
    {
        var reader = new ArgumentReader(payload);
        reader.Short();
        (ReadOnlyMemory<byte> given, byte flags, FieldTable arguments) = (reader.Name(), reader.Octet(), reader.Table());
        bool isPassive = (flags & Passive) != 0;
        QueueName name = given.IsEmpty && !isPassive ? NewName() : Named(given);
        bool isPseudoQueue = name.ToString().StartsWith(DirectReplies.QueueName, StringComparison.Ordinal);
        if (!isPassive && !isPseudoQueue)
        {
            await CreateAsync(name, isServerNamed: given.IsEmpty, flags, arguments);
        }

        if (isPseudoQueue && !await DirectReplies.IsAwaitedAsync(channel.Session, name.ToString()))
        {
            throw new AmqpException(ReplyCode.NotFound, $"no queue '{name}' in vhost '{channel.Session.VirtualHost.Name}'");
        }

        // The declaration has succeeded, even if the queue has expired or was deleted since.
        QueueInfo? queue = isPseudoQueue ? null
            : isPassive ? await RequireAsync(name)
            : await channel.Session.ReadAsync(state => state.FindQueue(name));
        _last = name;
        if ((flags & NoWait) == 0)
        {
            channel.Reply(AmqpMethod.QueueDeclareOk, writer =>
            {
                writer.ShortBytes(name.Utf8.Span);
                writer.Long((uint)Math.Min((queue?.Ready + queue?.Isolated) ?? 0, uint.MaxValue));
                writer.Long((uint)(isPseudoQueue ? 1 : queue is null ? 0 : ConsumerCountOf(queue)));
            });
        }
    }

    /// <summary>A quorum queue of RabbitMQ counts whoever holds a message, and no consumer that waits to become active.</summary>
    private static int ConsumerCountOf(QueueInfo queue) => queue.Settings.Type != QueueType.Quorum ? queue.Subscribed
        : queue.Consumers - (queue.Settings.SingleActiveConsumer ? Math.Max(0, queue.Subscribed - 1) : 0);

    /// <exception cref="AmqpException">The queue is missing, or belongs to another connection.</exception>
    public async ValueTask<QueueInfo> RequireAsync(QueueName name)
    {
        QueueInfo queue = await channel.Session.ReadAsync(state => state.FindQueue(name))
            ?? throw new AmqpException(ReplyCode.NotFound, $"no queue '{name}' in vhost '{channel.Session.VirtualHost.Name}'");
        if (queue.Owner != 0 || queue.Settings.ExpiresUnusedMs != 0)
        {
            // An empty change checks the owner, and counts as a use of the queue.
            await channel.Session.DoAsync(new ChangeQueue(name, new SettingChanges(), channel.Session.Number), $"queue '{name}'");
        }

        return queue;
    }

    private async ValueTask DeclareAsync(DeclareQueue declare, AmqpException? ifMissing)
    {
        SessionWatch? watch = declare.Owner == 0 ? null : new SessionWatch(channel.Session);
        long until = Environment.TickCount64 + LockedMs;
        while (true)
        {
            try
            {
                await channel.Session.DoAsync(declare, $"queue '{declare.Queue}'", watch);
                return;
            }
            catch (AmqpException locked) when (locked.Code == ReplyCode.ResourceLocked && Environment.TickCount64 < until)
            {
                await Task.Delay(LockedRetryMs);
            }
            catch (AmqpException refused) when (refused.Code == ReplyCode.PreconditionFailed)
            {
                QueueInfo? queue = await channel.Session.ReadAsync(state => state.FindQueue(declare.Queue));
                string? difference = queue is null ? null
                    : QueueArguments.Inequivalence(queue, declare.Declaration, $"{channel.Session.VirtualHost.Name}");
                throw difference is null ? refused : new AmqpException(ReplyCode.PreconditionFailed, difference);
            }
            catch (AmqpException missing) when (missing.Code == ReplyCode.NotFound && ifMissing is not null)
            {
                throw ifMissing;
            }
            catch (AmqpException denied) when (denied.Code == ReplyCode.AccessRefused && declare.Settings.DeadLetters is not null
                && !declare.MustExist)
            {
                // RabbitMQ needs the permissions for the dead-letter exchange only when it creates the queue.
                (declare, ifMissing) = (declare with { MustExist = true }, denied);
            }
        }
    }

    private async ValueTask CreateAsync(QueueName name, bool isServerNamed, byte flags, FieldTable arguments)
    {
        if (!isServerNamed && name.Utf8.Span.StartsWith("amq."u8))
        {
            throw new AmqpException(ReplyCode.AccessRefused, $"queue name '{name}' contains reserved prefix 'amq.*'");
        }

        uint owner = (flags & Exclusive) != 0 ? channel.Session.Number : 0;
        VirtualHostInfo atLogin = channel.Session.VirtualHost;
        VirtualHostInfo host =
            (await channel.Session.Queues.ReadLocalAsync(state => state.FindVirtualHost(atLogin.Name), default)).Value ?? atLogin;
        DeclareQueue declare = QueueArguments.Read(
            name, arguments, ((flags & Durable) != 0, (flags & AutoDelete) != 0, owner), host.DefaultQueueType,
            out string? fault);
        if (isServerNamed && declare.Declaration.Type == QueueType.Quorum)
        {
            throw new AmqpException(ReplyCode.PreconditionFailed, "cannot declare a server-named quorum queue; give it a name");
        }

        await DeclareAsync(declare, fault is null ? null : new AmqpException(ReplyCode.PreconditionFailed, fault));
    }

    private QueueName NewName() =>
        channel.Session.QueueNamed(
            (byte[])[.. "amq.gen-"u8, .. Base64Url.EncodeToUtf8(RandomNumberGenerator.GetBytes(RandomBytes))]);

    private async ValueTask BindAsync(ReadOnlyMemory<byte> payload, bool removes)
    {
        (Bind bind, bool noWait) = Read();
        if (bind.Exchange.IsEmpty)
        {
            throw new AmqpException(ReplyCode.AccessRefused, "operation not permitted on the default exchange");
        }

        await Bindings.ChangeAsync(channel.Session, bind);
        if (!noWait)
        {
            channel.Reply(removes ? AmqpMethod.QueueUnbindOk : AmqpMethod.QueueBindOk);
        }

        (Bind, bool) Read()
        {
            var reader = new ArgumentReader(payload);
            reader.Short();
            ReadOnlyMemory<byte> given = reader.Name();
            var queue = new Utf8Text(Named(given).Utf8);
            Utf8Text exchange = new(reader.Name());
            Utf8Text key = new(reader.ShortBytes());
            key = given.IsEmpty && key.IsEmpty ? queue : key;
            bool isUnanswered = !removes && reader.Octet() != 0;
            var operation = new Bind(channel.Session.VirtualHost.Number, exchange, queue, key)
            {
                Arguments = reader.Table(),
                Removes = removes,
                Session = channel.Session.Number,
            };
            return (operation, isUnanswered);
        }
    }

    private async ValueTask PurgeAsync(ReadOnlyMemory<byte> payload)
    {
        (QueueName name, byte flags) = ReadName(payload);
        var purge = new PurgeQueue(name, channel.Session.Number) { IncludesParked = true };
        long count = 0;
        RequestResult reply;
        do
        {
            reply = (await channel.Session.DoAsync(purge, $"queue '{name}'")).Reply;
            count += reply.Count;
            purge = purge with { Number = reply.Number, Below = reply.ContinueBelow };
        }
        while (reply.ContinueBelow != 0);
        ReplyWithCount((flags & 1) != 0, AmqpMethod.QueuePurgeOk, count);
    }

    private async ValueTask DeleteAsync(ReadOnlyMemory<byte> payload)
    {
        (QueueName name, byte flags) = ReadName(payload);
        var delete = new DeleteQueue(name, channel.Session.Number)
        {
            IfUnused = (flags & 1) != 0,
            IfEmpty = (flags & 2) != 0,
            IgnoresDelivered = true,
        };
        await channel.Session.DeadLetters.WaitAsync(name);
        channel.Cancels.Hold();
        long count = (await channel.Session.DoIfFoundAsync(delete, $"queue '{name}'")).Count;
        ReplyWithCount((flags & 4) != 0, AmqpMethod.QueueDeleteOk, count);
        channel.Cancels.Release();
    }

    private (QueueName Name, byte Flags) ReadName(ReadOnlyMemory<byte> payload)
    {
        var reader = new ArgumentReader(payload);
        reader.Short();
        return (Named(reader.Name()), reader.Octet());
    }

    private void ReplyWithCount(bool noWait, AmqpMethod method, long count)
    {
        if (!noWait)
        {
            channel.Reply(method, writer => writer.Long((uint)Math.Min(count, uint.MaxValue)));
        }
    }
}
