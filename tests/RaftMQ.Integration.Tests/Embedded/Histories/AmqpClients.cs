using System.Net.Sockets;
using System.Threading.Channels;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RabbitMQ.Client.Exceptions;
using RaftMQ.Embedded;

namespace RaftMQ.Integration.Tests.Embedded.Histories;

/// <summary>The AMQP clients of a history. Each client connects to any node, and to another one after a failure.</summary>
internal sealed class AmqpClients(History history, Ledger ledger)
{
    /// <summary>Publishes bursts without waiting. Some messages have no route, and a full queue refuses some others.</summary>
    public Task PublishAsync(Random random) => RepeatAsync(random, () => history.Publishes, async link =>
    {
        IChannel channel = await link.Connection.CreateChannelAsync(new(true, publisherConfirmationTrackingEnabled: false));
        var open = new SortedDictionary<ulong, Action<bool>>();
        (int returned, int unroutable) = (0, 0);
        channel.BasicAcksAsync += (_, ack) => OnResultAsync(ack.DeliveryTag, ack.Multiple, isAck: true);
        channel.BasicNacksAsync += (_, nack) => OnResultAsync(nack.DeliveryTag, nack.Multiple, isAck: false);
        channel.BasicReturnAsync += (_, _) => Task.FromResult(++returned);
        for (ulong tag = 1; history.Publishes;)
        {
            for (int burst = 1 << random.Next(10); burst > 0 && history.Publishes; burst--)
            {
                await PublishOneAsync(tag++);
            }

            await (random.Next(2) == 0 ? UntilConfirmedAsync() : Task.CompletedTask);
        }

        await UntilConfirmedAsync();

        ValueTask PublishOneAsync(ulong tag)
        {
            Sent? message = random.Next(12) > 0 ? ledger.NewMessage(channel, random) : null;
            bool isRouted = random.Next(2) == 0;
            lock (open)
            {
                open[tag] = message is not null ? isAck => OnResult(message, isAck)
                    : isRouted ? isAck => ledger.Require(!isAck, "a full queue has confirmed a message")
                    : isAck => ledger.Require(!isAck || ++unroutable <= returned, "a message was confirmed before its return");
            }

            return message is not null ? SendAsync(channel, message, link.Closed)
                : channel.BasicPublishAsync(
                    "", isRouted ? History.FullQueue : "nowhere", mandatory: true, new byte[1], link.Closed);
        }

        void OnResult(Sent message, bool isAck)
        {
            ledger.Require(isAck || history.HasCrashes, $"message {message.Id} was refused");
            message.Told = isAck ? Told.Confirmed : Told.Refused;
        }

        Task OnResultAsync(ulong tag, bool isMultiple, bool isAck)
        {
            lock (open)
            {
                ledger.Require(open.ContainsKey(tag), $"the result for the tag {tag} is not expected");
                foreach (ulong each in open.Keys.Where(each => each == tag || (isMultiple && each < tag)).ToArray())
                {
                    open[each](isAck);
                    open.Remove(each);
                }
            }

            return Task.CompletedTask;
        }

        Task UntilConfirmedAsync() =>
            Eventually.TrueAsync(
                () => open.Count == 0 || link.Closed.IsCancellationRequested, () => $"{open.Count} results are missing");
    });

    /// <summary>Settles a few deliveries at a time, with mixed outcomes and in any order.</summary>
    /// <param name="inTransactions">Whether it settles in transactions, publishes in them, and rolls some of them back.</param>
    public Task ConsumeAsync(Random random, bool inTransactions) =>
        RepeatAsync(random, () => history.Consumes, async link =>
    {
        IChannel channel = await link.Connection.CreateChannelAsync();
        await channel.BasicQosAsync(0, (ushort)(1 << random.Next(2, 10)), global: false);
        await (inTransactions ? channel.TxSelectAsync() : Task.CompletedTask);
        var deliveries = Channel.CreateUnbounded<(ulong Tag, Fate Fate)>();
        await SubscribeAsync(channel, History.Queue, [], got => deliveries.Writer.TryWrite(
            (got.DeliveryTag, ledger.OnDelivery(channel, got.BasicProperties.MessageId, got.Body.Span, got.Redelivered))));
        while (await deliveries.Reader.WaitToReadAsync(link.Closed))
        {
            List<(ulong Tag, Fate Fate)> held = [];
            for (int max = 1 << random.Next(8); held.Count < max && deliveries.Reader.TryRead(out (ulong, Fate) next);)
            {
                held.Add(next);
            }

            if (inTransactions && random.Next(4) == 0)
            {
                // The opposite outcomes show if a rollback leaves anything behind.
                await SettleAsync(
                    link, channel, [.. held.Select(each => (each.Tag, each.Fate == Fate.Reject ? 0 : Fate.Reject))], random);
                Array.ForEach(await PublishSomeAsync(link, channel, random), message => message.Told = Told.Refused);
                await channel.TxRollbackAsync();
            }

            await SettleAsync(link, channel, held, random);
            if (inTransactions)
            {
                Sent[] published = history.HasLimits ? [] : await PublishSomeAsync(link, channel, random);
                await channel.TxCommitAsync();
                Array.ForEach(published, message => message.Told = Told.Confirmed);
            }
        }
    });

    /// <summary>Reads the stream. After a failure it continues with the next offset.</summary>
    public Task ReadAsync(Random random)
    {
        return RepeatAsync(random, () => history.Consumes, async link =>
        {
            IChannel channel = await link.Connection.CreateChannelAsync();
            await channel.BasicQosAsync(0, (ushort)(1 << random.Next(2, 11)), global: false);
            var tags = Channel.CreateUnbounded<ulong>();
            long next = history.AmqpOffset;
            await SubscribeAsync(channel, History.Stream, new() { ["x-stream-offset"] = next }, got =>
            {
                long offset = (long)got.BasicProperties.Headers!["x-stream-offset"]!;
                ledger.OnRead(offset, next, got.BasicProperties.MessageId, got.Body.Span);
                history.AmqpOffset = next = offset + 1;
                tags.Writer.TryWrite(got.DeliveryTag);
            });
            await foreach (ulong tag in tags.Reader.ReadAllAsync(link.Closed))
            {
                await channel.BasicAckAsync(tag, multiple: false, link.Closed);
            }
        });
    }

    /// <summary>Without the token, RabbitMQ.Client waits for ever if its send buffer is full when the node is killed.</summary>
    private static ValueTask SendAsync(IChannel channel, Sent message, CancellationToken closed) => channel.BasicPublishAsync(
        History.Exchange, "", mandatory: true, new BasicProperties { MessageId = $"{message.Id}" }, message.Body(), closed);

    private static Task<string> SubscribeAsync(
        IChannel channel, string queue, Dictionary<string, object?> arguments, Action<BasicDeliverEventArgs> receive)
    {
        var consumer = new AsyncEventingBasicConsumer(channel);
        consumer.ReceivedAsync += (_, delivery) =>
        {
            receive(delivery);
            return Task.CompletedTask;
        };
        return channel.BasicConsumeAsync(queue, autoAck: false, "", arguments, consumer);
    }

    /// <summary>Either one ack with "multiple" follows the other outcomes, or each message is settled alone.</summary>
    private static async Task SettleAsync(Link link, IChannel channel, List<(ulong Tag, Fate Fate)> held, Random random)
    {
        bool acksAtOnce = random.Next(2) == 0;
        foreach ((ulong tag, Fate fate) in held.OrderBy(_ => random.Next()))
        {
            await (fate != Fate.Accept ? channel.BasicNackAsync(tag, multiple: false, requeue: fate == Fate.Requeue, link.Closed)
                : acksAtOnce ? ValueTask.CompletedTask : channel.BasicAckAsync(tag, multiple: false, link.Closed));
        }

        if (acksAtOnce && held.FindLast(each => each.Fate == Fate.Accept) is { Tag: > 0 } last)
        {
            await channel.BasicAckAsync(last.Tag, multiple: true, link.Closed);
        }
    }

    private async Task<Sent[]> PublishSomeAsync(Link link, IChannel channel, Random random)
    {
        Sent[] messages =
            [.. Enumerable.Range(0, history.Publishes ? random.Next(4) : 0).Select(_ => ledger.NewMessage(channel, random))];
        foreach (Sent message in messages)
        {
            await SendAsync(channel, message, link.Closed);
        }

        return messages;
    }

    /// <summary>Runs a client on one connection after the other. Only a crash may end a connection.</summary>
    private async Task RepeatAsync(Random random, Func<bool> goesOn, Func<Link, Task> client)
    {
        do
        {
            using var closed = CancellationTokenSource.CreateLinkedTokenSource(history.Ended);
            try
            {
                await using IConnection connection = await ConnectAsync(history.AnyNode(random));
                connection.ConnectionShutdownAsync += (_, reason) =>
                {
                    RequireCrash(reason);
                    return closed.CancelAsync();
                };
                await client(new Link(connection, closed.Token));
            }
            catch (Exception end) when (end is RabbitMQClientException or IOException or OperationCanceledException
                or BrokerUnreachableException or ObjectDisposedException or ChannelClosedException or SocketException)
            {
                RequireCrash((end as OperationInterruptedException)?.ShutdownReason);
                ledger.Require(history.HasCrashes || history.Ended.IsCancellationRequested, $"a client has failed: {end}");
                await Eventually.PauseAsync();
            }
        }
        while (goesOn());
    }

    /// <summary>
    /// RabbitMQ.Client can miss the reset of a connection while it writes, and then notices the loss only by its heartbeats.
    /// </summary>
    private Task<IConnection> ConnectAsync(EmbeddedNode node) => new ConnectionFactory
    {
        Uri = node.AmqpUri,
        AutomaticRecoveryEnabled = false,
        RequestedHeartbeat = TimeSpan.FromSeconds(history.HasCrashes ? 3 : 60),
    }.CreateConnectionAsync();

    /// <summary>A node may send its clients away after a crash. Any other error of the broker is a finding.</summary>
    private void RequireCrash(ShutdownEventArgs? reason) => ledger.Require(
        reason is not { Initiator: ShutdownInitiator.Peer, ReplyCode: not Constants.ConnectionForced },
        $"the broker has closed a client with {reason?.ReplyText}");

    /// <param name="Closed">Cancelled when the connection is closed, or the history has ended.</param>
    private sealed record Link(IConnection Connection, CancellationToken Closed);
}
