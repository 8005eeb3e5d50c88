using MassTransit;

namespace Shipping;

/// <summary>The message that the worker consumes.</summary>
public sealed record OrderPlaced(int Number);

/// <summary>The outside world. Tests replace it.</summary>
public interface ICarrier
{
    /// <summary>Throws if the carrier cannot take the order now. An order may arrive twice.</summary>
    void Ship(int order);
}

/// <summary>The setup that the program and its tests share.</summary>
public static class ShippingServices
{
    /// <summary>Consumes the queue "orders". A failed order is tried again after ten minutes, at most twice.</summary>
    public static IServiceCollection AddShipping(this IServiceCollection services, Uri broker) => services.AddMassTransit(bus =>
    {
        bus.AddConsumer<OrderConsumer>();
        bus.AddOptions<MassTransitHostOptions>().Configure(options => options.WaitUntilStarted = true);
        bus.UsingRabbitMq((context, rabbit) =>
        {
            rabbit.Host(broker);
            rabbit.ReceiveEndpoint("orders", endpoint =>
            {
                endpoint.UseDelayedRedelivery(retry => retry.Interval(2, TimeSpan.FromMinutes(10)));
                endpoint.ConfigureConsumer<OrderConsumer>(context);
            });
        });
    });
}

internal sealed class OrderConsumer(ICarrier carrier) : IConsumer<OrderPlaced>
{
    public Task Consume(ConsumeContext<OrderPlaced> context)
    {
        carrier.Ship(context.Message.Number);
        return Task.CompletedTask;
    }
}
