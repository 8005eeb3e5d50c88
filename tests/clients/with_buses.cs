// Rebus and MassTransit handle jobs while the leader is killed: with delays, retries, an error queue and events.
// scripts/client-tests adds the packages.
using System.Collections.Concurrent;
using System.Diagnostics;
using MassTransit;
using Rebus.Activation;
using Rebus.Config;
using Rebus.Retry.Simple;
using Rebus.Routing.TypeBased;
using WithBuses;

const int Count = 1000;
string[] nodes = [.. Environment.GetEnvironmentVariable("TEST_AMQP_PORTS")!.Split(' ').Select(port => $"127.0.0.1:{port}")];
var seen = new ConcurrentDictionary<string, bool>();
var tried = new ConcurrentDictionary<int, bool>();
Func<Job, Task> send = args[1] == "rebus" ? await StartRebusAsync() : await StartMassTransitAsync();

await Parallel.ForAsync(0, Count, new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (number, _) =>
{
    if (number == Count / 2)
    {
        using Process kill = Process.Start(args[0]);
        await kill.WaitForExitAsync();
        Trace.Assert(kill.ExitCode == 0, "the leader was not killed");
    }

    // A send fails or hangs while its client has no connection.
    var job = new Job(number, number % 10 == 2 ? DateTime.UtcNow.AddSeconds(3) : null);
    using var retry = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
    while (await Task.WhenAny(send(job).WaitAsync(TimeSpan.FromSeconds(15))) is { IsCompletedSuccessfully: false })
    {
        await retry.WaitForNextTickAsync();
    }
});

string[] expected =
    [.. Enumerable.Range(0, Count).SelectMany(n => n % 10 == 0 ? [$"{n} failed"] : new[] { $"{n} event", $"{n} reply" })];
using var poll = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
for (var clock = Stopwatch.StartNew(); !seen.Keys.ToHashSet().SetEquals(expected); await poll.WaitForNextTickAsync())
{
    if (clock.Elapsed.TotalSeconds > 90)
    {
        Console.Error.WriteLine($"missing: {string.Join(", ", expected.Except(seen.Keys))}");
        Console.Error.WriteLine($"wrong: {string.Join(", ", seen.Keys.Except(expected))}");
        return 1;
    }
}

Console.WriteLine($"{args[1]}: each of {Count} jobs had its event and its reply, or reached the error queue");
return 0;

Task See(int number, string what) => Task.FromResult(seen[$"{number} {what}"] = true);

// Of ten jobs, one always fails, and one fails once.
void Work(Job job)
{
    if (job.Number % 10 == 0 || (job.Number % 10 == 1 && tried.TryAdd(job.Number, true)))
    {
        throw new InvalidOperationException("as planned");
    }

    if (DateTime.UtcNow.AddMilliseconds(100) < job.Due)
    {
        See(job.Number, "early");
    }
}

async Task<Func<Job, Task>> StartRebusAsync()
{
    Rebus.Bus.IBus Start(string queue, BuiltinHandlerActivator handlers) => Configure.With(handlers)
        .Logging(logging => logging.None())
        .Transport(transport => transport.UseRabbitMq(string.Join(';', nodes.Select(node => $"amqp://{node}")), queue))
        .Timeouts(timeouts => timeouts.UseDelayedMessageExchange("rebus-delays"))
        .Routing(routing => routing.TypeBased().Map<Job>("rebus-jobs"))
        .Options(options => options.RetryStrategy("rebus-errors", maxDeliveryAttempts: 3))
        .Start();

    Start("rebus-errors", new BuiltinHandlerActivator().Handle<Job>(job => See(job.Number, "failed")));
    Start("rebus-jobs", new BuiltinHandlerActivator().Handle<Job>(async (bus, job) =>
    {
        Work(job);
        await bus.Publish(new Done(job.Number));
        await bus.Reply(new Reply(job.Number));
    }));
    Rebus.Bus.IBus client = Start("rebus-client", new BuiltinHandlerActivator()
        .Handle<Done>(done => See(done.Number, "event"))
        .Handle<Reply>(reply => See(reply.Number, "reply")));
    await client.Subscribe<Done>();
    return job => job.Due is { } due && due > DateTime.UtcNow ? client.Defer(due - DateTime.UtcNow, job) : client.Send(job);
}

async Task<Func<Job, Task>> StartMassTransitAsync()
{
    IBusControl bus = Bus.Factory.CreateUsingRabbitMq(rabbit =>
    {
        rabbit.Host("raftmq", "/", host => host.UseCluster(cluster => Array.ForEach(nodes, cluster.Node)));
        rabbit.UseDelayedMessageScheduler();
        rabbit.ReceiveEndpoint("transit-jobs", endpoint =>
        {
            endpoint.UseDelayedRedelivery(retry => retry.Interval(2, TimeSpan.FromSeconds(1)));
            endpoint.Handler<Job>(async job =>
            {
                Work(job.Message);

                // A publish can hang when the connection breaks. The endpoint would wait for it, and never consume again.
                TimeSpan timeout = TimeSpan.FromSeconds(10);
                await job.Publish(new Done(job.Message.Number)).WaitAsync(timeout);
                await job.Send(new Uri("queue:transit-client"), new Reply(job.Message.Number)).WaitAsync(timeout);
            });
        });
        rabbit.ReceiveEndpoint("transit-jobs_error", endpoint =>
        {
            endpoint.ConfigureConsumeTopology = false;
            endpoint.Handler<Job>(job => See(job.Message.Number, "failed"));
        });
        rabbit.ReceiveEndpoint("transit-client", endpoint =>
        {
            endpoint.Handler<Done>(done => See(done.Message.Number, "event"));
            endpoint.Handler<Reply>(reply => See(reply.Message.Number, "reply"));
        });
    });
    await bus.StartAsync();
    IMessageScheduler scheduler = bus.CreateDelayedMessageScheduler();
    return job => job.Due is { } due ? scheduler.ScheduleSend(new Uri("queue:transit-jobs"), due, job) : bus.Publish(job);
}

namespace WithBuses
{
    public sealed record Job(int Number, DateTime? Due);

    public sealed record Done(int Number);

    public sealed record Reply(int Number);
}
