// Sends with AMQPNetLite (AMQP 1.0) to the leader, and kills the leader while messages are unsettled.
// No accepted message may be lost. The argument is the path of kill-leader.
using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Sockets;
using Amqp;
using Amqp.Framing;

const int Count = 3_000;
const string Queue = "with-amqpnetlite";
string[] ports = Environment.GetEnvironmentVariable("TEST_AMQP_PORTS")!.Split(' ');
var unaccepted = new ConcurrentDictionary<int, bool>(Enumerable.Range(0, Count).ToDictionary(number => number, _ => true));
HashSet<int> missing = [.. unaccepted.Keys];
int attempts = 0;
int accepted = 0;

await OnAnyNodeAsync(session =>
{
    var sender = new SenderLink(session, "sender", new Target { Address = Queue, Capabilities = ["queue"] }, null);
    return Task.WhenAll(unaccepted.Keys.Order().Select(number => SendAsync(sender, number)));
});
Console.WriteLine($"amqpnetlite: {Count} messages were accepted, on {attempts} connections");
if (attempts == 1)
{
    throw new InvalidOperationException("The kill did not break the connection.");
}

await OnAnyNodeAsync(async session =>
{
    var receiver = new ReceiverLink(session, "receiver", $"/queues/{Queue}");
    while (missing.Count > 0)
    {
        Message message = await receiver.ReceiveAsync(TimeSpan.FromSeconds(30))
            ?? throw new InvalidOperationException($"{missing.Count} accepted messages did not come.");
        missing.Remove((int)message.Body);
        receiver.Accept(message);
    }
});
Console.WriteLine($"amqpnetlite: {Count} accepted messages came");

async Task SendAsync(SenderLink sender, int number)
{
    await sender.SendAsync(new Message(number) { Header = new Header { Durable = true } });
    unaccepted.TryRemove(number, out _);
    if (Interlocked.Increment(ref accepted) == Count / 3)
    {
        using var kill = Process.Start(args[0]);
        kill.WaitForExit();
        if (kill.ExitCode != 0)
        {
            throw new InvalidOperationException("The leader was not killed.");
        }
    }
}

// Does the work, and again on the next node if the connection is lost.
async Task OnAnyNodeAsync(Func<Session, Task> work)
{
    while (true)
    {
        try
        {
            var address = new Address($"amqp://guest:guest@127.0.0.1:{ports[attempts++ % ports.Length]}");
            Connection connection = await Connection.Factory.CreateAsync(address);
            await work(new Session(connection));
            await connection.CloseAsync();
            return;
        }
        catch (Exception lost) when (lost is AmqpException or SocketException or IOException or OperationCanceledException)
        {
            Console.WriteLine($"amqpnetlite: connects again after: {lost.Message}");
        }
    }
}
