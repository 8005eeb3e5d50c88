// The MassTransit service of two_sites.py. It publishes and consumes orders at any of the given hosts, and prints a line for each
// confirm and each delivery. scripts/two-sites adds the package.
using System.Net.Security;
using MassTransit;
using TwoSites;

IBusControl bus = Bus.Factory.CreateUsingRabbitMq(configurator =>
{
    configurator.Host("raftmq", 5671, "/", host =>
    {
        host.Username("shop");
        host.Password(args[0]);
        host.Heartbeat(5);
        host.RequestedConnectionTimeout(TimeSpan.FromSeconds(2));
        host.UseSsl(tls => tls.AllowPolicyErrors(SslPolicyErrors.RemoteCertificateNameMismatch));
        host.UseCluster(nodes => Array.ForEach(args[1..], node => nodes.Node($"{node}:5671")));
    });
    configurator.ReceiveEndpoint("invoices", endpoint => endpoint.Handler<Order>(
        order => Console.Out.WriteLineAsync($"received {order.Message.Number}")));
});
await bus.StartAsync();

using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
for (int number = 0; await pace.WaitForNextTickAsync(); number++)
{
    try
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(10));
        await bus.Publish(new Order(number), timeout.Token);
        Console.WriteLine($"confirmed {number}");
    }
    catch (Exception)
    {
        Console.WriteLine($"failed {number}");
    }
}

namespace TwoSites
{
    public sealed record Order(int Number);
}
