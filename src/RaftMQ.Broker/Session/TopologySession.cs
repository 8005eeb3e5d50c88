using RaftMQ.Broker.Exchanges;

namespace RaftMQ.Broker.Session;

/// <summary>
/// Changes the queues, exchanges and bindings of a connection's virtual host by RabbitMQ's rules, for both versions of AMQP. To
/// remove something that is missing is no error. <see cref="RabbitMqWording"/> has the texts of the refusals.
/// </summary>
public sealed class TopologySession(ConnectedSession session)
{
    /// <summary>The most that one list of bindings may need. No memory is reserved for the list.</summary>
    internal const int MaxListedBytes = 4 * 1024 * 1024;

    /// <summary>The most that a response needs for a binding, apart from its names and its arguments.</summary>
    private const int BindingBytes = 160;

    private uint Host => session.VirtualHost.Id;

    /// <summary>The number of messages that RabbitMQ reports for a queue: those that wait for a consumer.</summary>
    public static long MessageCountOf(QueueInfo queue) => queue.Ready + queue.Isolated + queue.Blocked;

    /// <summary>
    /// As in RabbitMQ, a quorum queue counts every consumer that holds a message, and does not count the inactive consumers of a
    /// queue with a single active consumer.
    /// </summary>
    public static int ConsumerCountOf(QueueInfo queue) => queue.Settings.Type != QueueType.Quorum ? queue.Subscribed
        : queue.Consumers - (queue.Settings.SingleActiveConsumer ? Math.Max(0, queue.Subscribed - 1) : 0);

    /// <exception cref="ProblemException">The name is empty, which stands for the default exchange.</exception>
    public static Utf8Text NotDefault(Utf8Text exchange) => exchange.IsEmpty ? throw Reserved(words: null) : exchange;

    /// <summary>The refusal of a name that begins with <c>amq.</c>, or of the default exchange.</summary>
    internal static ProblemException Reserved(string? words) => new(new(Reason.ReservedExchange) { RabbitMqWords = words });

    /// <summary>Deletes a queue, and returns the number of its messages that no consumer held.</summary>
    public async Task<long> DeleteQueueAsync(QueueName queue, bool ifEmpty = false, bool ifUnused = false)
    {
        Task<Removed> deleted = session.Queues.DeleteAsync(queue, new(ifEmpty, ifUnused, IgnoresDelivered: true));
        return await RemoveAsync(deleted) ? (await deleted).Messages : 0;
    }

    /// <summary>Deletes the messages that no consumer holds, and returns their number.</summary>
    public async Task<long> PurgeQueueAsync(QueueName queue) =>
        (await session.Queues.PurgeAsync(queue, includeParked: true)).Messages;

    /// <exception cref="ProblemException">The exchange is missing, or is the default exchange.</exception>
    public async Task RequireExchangeAsync(Utf8Text name)
    {
        if (await session.Exchanges.FindAsync(Host, NotDefault(name)) is null)
        {
            string words = $"no exchange '{name}' in vhost '{session.VirtualHost.Name}'";
            throw new ProblemException(Outcomes.NoSuchExchange($"{name}") with { RabbitMqWords = words });
        }
    }

    public Task DeleteExchangeAsync(Utf8Text name, bool ifUnused = false) => name.Bytes.Span.StartsWith("amq."u8)
        ? Task.FromException(Reserved($"deletion of system exchange '{name}' in vhost '{session.VirtualHost.Name}' not allowed"))
        : RemoveAsync(session.Exchanges.DeleteAsync(Host, name, ifUnused));

    /// <summary>Adds a binding. A missing source is reported before a missing target.</summary>
    public Task BindAsync(Binding binding) =>
        binding.Queue is { } queue ? ProblemException.WantingAsync(queue, AddAsync(binding)) : AddAsync(binding);

    /// <summary>Removes the binding that has the same arguments, in any order.</summary>
    public async Task UnbindAsync(Binding binding) => await RemoveAsync(session.Exchanges.UnbindAsync(Checked(binding)));

    /// <summary>Removes the binding with an id, if it has the source, target and key of <paramref name="like"/>.</summary>
    public async Task UnbindAsync(Binding like, uint id)
    {
        like = Checked(like);
        if (await session.Exchanges.FindBindingAsync(Between(like) with { Id = id }) is { } found
            && found.RoutingKey == like.RoutingKey)
        {
            await UnbindAsync(Binding.Of(found));
        }
    }

    /// <summary>The bindings with the source, the target and the key of <paramref name="like"/>, and any arguments.</summary>
    /// <exception cref="ProblemException">The list exceeds <see cref="MaxListedBytes"/>.</exception>
    public async Task<BindingInfo[]> ListBindingsAsync(Binding like)
    {
        // A name appears once as it is, and once percent-encoded.
        int nameBytes = 4 * (like.Exchange.Bytes.Length + like.Target.Bytes.Length + like.RoutingKey.Bytes.Length);
        long bytes = 0;
        BindingInfo[] found = await session.Exchanges.ListBindingsAsync(
            Between(like), includeImplicit: like.Exchange.IsEmpty,
            each => each.RoutingKey == like.RoutingKey
                && (bytes += BindingBytes + nameBytes + each.Arguments.Encoded.Length) <= MaxListedBytes);
        return bytes <= MaxListedBytes ? found : throw new ProblemException(Problem.Of(
            Reason.BadValue, $"the bindings with this source, target and key need more than {MaxListedBytes} bytes",
            "list them over HTTP"));
    }

    private static Binding Checked(Binding binding)
    {
        NotDefault(binding.Exchange);
        return BindingArguments.Normalize(binding.ToExchange ? binding with { Target = NotDefault(binding.Target) } : binding);
    }

    private static BindingQuery Between(in Binding like) =>
        new(like.VirtualHost) { Source = like.Exchange, Target = (like.Target, like.ToExchange) };

    private static bool IsMissing(Problem problem) =>
        problem.Reason == Reason.NoSuchQueue || problem.Reason == Reason.NoSuchExchange;

    private async Task AddAsync(Binding binding)
    {
        try
        {
            await session.Exchanges.BindAsync(Checked(binding));
        }
        catch (ProblemException refused) when (IsMissing(refused.Problem))
        {
            await RequireExchangeAsync(binding.Exchange);
            throw;
        }
    }

    /// <summary>Each removal may delete an exchange, because an auto-delete exchange ends with its last binding.</summary>
    /// <returns>False if the queue or exchange does not exist.</returns>
    private async Task<bool> RemoveAsync(Task removal)
    {
        try
        {
            await removal;
            return true;
        }
        catch (ProblemException refused) when (IsMissing(refused.Problem))
        {
            return false;
        }
        finally
        {
            session.ForgetTargets();
        }
    }
}
