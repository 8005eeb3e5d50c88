using RabbitMQ.Client;

namespace RaftMQ.Cli.Dev.Demo;

/// <summary>
/// The application of <c>raftmq dev --demo</c>: a shop with one order a second. Most of the shop is healthy. It has three faults:
/// <list type="number">
/// <item><c>payments</c> rejects some orders, which then wait in <c>payments.failed</c>.</item>
/// <item><c>mobile-app</c> has a typo in its routing key, so its orders reach no queue.</item>
/// <item><c>deploy-bot</c> removes the binding of <c>stock</c>, so <c>warehouse</c> gets no more orders.</item>
/// </list>
/// </summary>
/// <param name="ports">Returns the current AMQP ports of the nodes on this machine.</param>
internal sealed class Shop(Func<IEnumerable<int>> ports, TimeProvider clock)
{
    /// <summary>The id of the first order whose payment is rejected.</summary>
    public const string FailedOrder = "order-4711";

    private const int FailedNumber = 4711;
    private const int RejectEvery = 5;
    private const int RetryEvery = 15;
    private const int OrdersBeforeUnbind = 25;

    /// <summary>The limit of every queue. <c>payments.failed</c> reaches it after 7 hours, and then drops the oldest.</summary>
    private const int MaxQueueLength = 5_000;

    private static readonly TimeSpan OrderInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan AppOrderInterval = TimeSpan.FromSeconds(4);

    private readonly TaskCompletionSource _stockHadTraffic = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _reservedOrders;
    private int _rejectedOrders;

    /// <summary>Gets the id of the first order that this run rejects. From then on, that order has a trace.</summary>
    public Action<string> OnFirstRejection { get; init; } = _ => { };

    /// <summary>Runs the shop until it is stopped.</summary>
    /// <exception cref="OperationCanceledException">The shop was stopped.</exception>
    /// <exception cref="CommandFailedException">The cluster has refused the login or a declaration.</exception>
    public async Task RunAsync(CancellationToken stop)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stop);
        ShopService Service(string name) => new(name, ports, clock, end.Token);

        uint failedPayments = 0;
        await Service("deploy-bot").RunAsync(async channel => failedPayments = await DeclareAsync(channel, end.Token));
        int first = FirstNumber(failedPayments);
        Task[] services =
        [
            Service("checkout").PublishAsync("order.created", OrderInterval, count => Order.New("order", first + count)),
            Service("mobile-app").PublishAsync("order.craeted", AppOrderInterval, count => Order.New("app", first + count)),
            Service("payments").ConsumeAsync("payments", Charge),
            Service("billing").ConsumeAsync("invoices", _ => new Reaction.Publish("invoice.issued", "invoice")),
            Service("warehouse").ConsumeAsync("stock", _ => Reserve()),
            Service("shipping").ConsumeAsync("shipping", _ => new Reaction.Publish("order.shipped", "parcel")),
            Service("mailer").ConsumeAsync("emails", SendEmail),
            Service("analytics").ConsumeAsync("analytics", _ => new Reaction.Ack()),
            UnbindStockAsync(Service("deploy-bot"), end.Token),
        ];

        // If one service fails, the others stop, too.
        await foreach (Task service in Task.WhenEach(services))
        {
            if (service.IsFaulted)
            {
                await end.CancelAsync();
            }
        }

        await Task.WhenAll(services);
    }

    /// <summary>Declares everything. This also restores the binding that the previous start has removed.</summary>
    /// <returns>The number of messages in <c>payments.failed</c>.</returns>
    private static async Task<uint> DeclareAsync(IChannel channel, CancellationToken stop)
    {
        await channel.ExchangeDeclareAsync(ShopService.Exchange, "topic", durable: true, cancellationToken: stop);
        uint failedPayments = await QueueAsync("payments.failed", []);
        await QueueAsync("payments", ["order.created"], deadLetterQueue: "payments.failed");
        await QueueAsync("invoices", ["order.created"]);
        await QueueAsync("stock", ["order.created"]);
        await QueueAsync("shipping", ["payment.received"]);
        await QueueAsync("emails", ["invoice.issued", "order.shipped"], deadLetterQueue: "emails.retry");
        await QueueAsync("emails.retry", [], deadLetterQueue: "emails", timeToLiveMs: 5_000);
        await QueueAsync("analytics", ["payment.*", "order.shipped"]);
        return failedPayments;

        async Task<uint> QueueAsync(string name, string[] keys, string? deadLetterQueue = null, int? timeToLiveMs = null)
        {
            Dictionary<string, object?> arguments = new() { ["x-max-length"] = MaxQueueLength };
            if (deadLetterQueue is not null)
            {
                arguments["x-dead-letter-exchange"] = "";
                arguments["x-dead-letter-routing-key"] = deadLetterQueue;
            }

            if (timeToLiveMs is not null)
            {
                arguments["x-message-ttl"] = timeToLiveMs;
            }

            QueueDeclareOk queue = await channel.QueueDeclareAsync(
                name, durable: true, exclusive: false, autoDelete: false, arguments, cancellationToken: stop);
            foreach (string key in keys)
            {
                await channel.QueueBindAsync(name, ShopService.Exchange, key, cancellationToken: stop);
            }

            return queue.MessageCount;
        }
    }

    /// <summary>Some emails fail once, and come back through <c>emails.retry</c>. That is a healthy pattern.</summary>
    private static Reaction SendEmail(Delivery email) =>
        email.Number % RetryEvery == 0 && !email.WasDeadLettered ? new Reaction.Reject() : new Reaction.Ack();

    /// <summary>
    /// While <see cref="FailedOrder"/> of an earlier start still waits, the numbers come from the clock, so that no id repeats.
    /// </summary>
    private int FirstNumber(uint failedPayments) => failedPayments is > 0 and < MaxQueueLength
        ? 100_000 + (int)(clock.GetUtcNow().ToUnixTimeSeconds() % 900_000)
        : FailedNumber - 2;

    private Reaction Charge(Delivery order)
    {
        if (order.Number % RejectEvery != FailedNumber % RejectEvery)
        {
            return new Reaction.Publish("payment.received", "payment");
        }

        if (Interlocked.Increment(ref _rejectedOrders) == 1)
        {
            OnFirstRejection($"order-{order.Number}");
        }

        return new Reaction.Reject();
    }

    private Reaction.Ack Reserve()
    {
        if (Interlocked.Increment(ref _reservedOrders) == OrdersBeforeUnbind)
        {
            _stockHadTraffic.TrySetResult();
        }

        return new Reaction.Ack();
    }

    private async Task UnbindStockAsync(ShopService deployBot, CancellationToken stop)
    {
        await _stockHadTraffic.Task.WaitAsync(stop);
        await deployBot.RunAsync(
            channel => channel.QueueUnbindAsync("stock", ShopService.Exchange, "order.created", cancellationToken: stop));
    }
}

/// <param name="Id">The message id of the order, and the correlation id of all its messages.</param>
internal sealed record Order(string Id, byte[] Json)
{
    private static readonly (string Name, decimal Price)[] Products =
        [("teapot", 24.90m), ("desk lamp", 39.00m), ("notebook", 4.50m), ("umbrella", 17.95m), ("backpack", 59.00m)];

    public static Order New(string prefix, int number)
    {
        string id = $"{prefix}-{number}";
        (string product, decimal price) = Products[number % Products.Length];
        int quantity = 1 + (number % 3);
        var body = new JsonObject
        {
            ["order"] = id,
            ["product"] = product,
            ["quantity"] = quantity,
            ["total"] = quantity * price,
        };
        return new Order(id, Encoding.UTF8.GetBytes(body.ToJsonString()));
    }
}
