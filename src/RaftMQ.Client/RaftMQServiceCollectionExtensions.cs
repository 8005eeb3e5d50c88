using Microsoft.Extensions.DependencyInjection;

namespace RaftMQ.Client;

/// <summary>Registers the client for dependency injection.</summary>
public static class RaftMQServiceCollectionExtensions
{
    /// <summary>Registers a <see cref="RaftMQClient"/> as a singleton that writes to the log of the application.</summary>
    /// <param name="configure">Runs when the client is first resolved.</param>
    public static IServiceCollection AddRaftMQClient(this IServiceCollection services, Action<RaftMQClientOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(configure);
        return services.AddSingleton(provider =>
        {
            var options = new RaftMQClientOptions { LoggerFactory = provider.GetService<ILoggerFactory>() };
            configure(options);
            return new RaftMQClient(options);
        });
    }
}
