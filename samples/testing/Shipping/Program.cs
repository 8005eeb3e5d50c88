using Shipping;

HostApplicationBuilder builder = Host.CreateApplicationBuilder(args);
builder.Services.AddSingleton<ICarrier, PrintingCarrier>();
builder.Services.AddShipping(new Uri(builder.Configuration["AMQP_URL"] ?? "amqp://guest:guest@localhost"));
await builder.Build().RunAsync();

internal sealed class PrintingCarrier : ICarrier
{
    public void Ship(int order) => Console.WriteLine($"shipped order {order}");
}
