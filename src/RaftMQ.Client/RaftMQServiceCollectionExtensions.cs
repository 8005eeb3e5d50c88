using Microsoft.Extensions.DependencyInjection;

namespace RaftMQ.Client;

/// <summary>Registers the client for dependency injection.</summary>
public static class RaftMQServiceCollectionExtensions
{
    /// <summary>
    /// Registers one client as <see cref="IRaftMQClient"/> and as <see cref="RaftMQClient"/>. The client writes to the log of the
    /// application.
    /// </summary>
    /// <param name="configure">Runs when the client is first resolved.</param>
    public static IServiceCollection AddRaftMQClient(this IServiceCollection services, Action<RaftMQClientOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(configure);
        services.AddSingleton<IRaftMQClient>(provider => provider.GetRequiredService<RaftMQClient>());
        return services.AddSingleton(provider =>
        {
            var options = new RaftMQClientOptions { LoggerFactory = provider.GetService<ILoggerFactory>() };
            configure(options);
            return new RaftMQClient(options);
        });
    }
}
