namespace RaftMQ.Queues.Limits;

/// <summary>
/// What a new queue, exchange, binding or policy counts towards the limits. With these sizes, a caller can check many
/// declarations before it submits the first.
/// </summary>
/// <param name="Resource">The kind of the definition.</param>
/// <param name="MemoryBytes">The amount of <see cref="Resource.MemoryBytes"/>.</param>
public readonly record struct DefinitionSize(Resource Resource, int Amount, int MemoryBytes)
{
    /// <summary>The maximum number of virtual hosts, including the default virtual host.</summary>
    public const int MaxVirtualHosts = VirtualHostTable.MaxHosts + 1;

    /// <summary>The memory of an empty virtual host, which counts only for the cluster.</summary>
    public const int VirtualHostBytes = Footprint.VirtualHost;

    /// <summary>The most bytes that the ids and the lengths take in <see cref="Binding.Identity"/>.</summary>
    private const int BindingHeadBytes = 16;

    public static DefinitionSize Of(QueueName name, SettingLayers layers) =>
        new(Resource.Queues, 1, QueueTable.MemoryBytesOf(name, layers));

    /// <summary>The size of an exchange. A delayed exchange counts twice, because its delay queue may outlive it.</summary>
    public static DefinitionSize Of(Utf8Text name, ExchangeSettings settings) => new(
        Resource.Exchanges,
        settings.IsDelayed ? 2 : 1,
        Exchange.MemoryBytesOf(name, settings)
            + (settings.IsDelayed ? QueueTable.MemoryBytesOf(new(name.Bytes), Exchange.DelayQueueLayers) : 0));

    /// <summary>The size of a binding. Its memory is an upper bound, because the ids are not known yet.</summary>
    public static DefinitionSize Of(ExchangeType source, Utf8Text routingKey, FieldTable arguments) => new(
        Resource.Bindings,
        Binding.AmountOf(source, routingKey),
        Binding.MemoryBytesOf(routingKey, arguments, BindingHeadBytes + routingKey.Bytes.Length + arguments.Encoded.Length));

    public static DefinitionSize Of(Policy policy) => new(Resource.Policies, 1, policy.MemoryBytes);

    /// <summary>
    /// The steps of <see cref="Work"/> that the policy adds to each declaration in its virtual host. The sum over all policies
    /// must stay within <see cref="EngineLimits.MaxWorkPerRequest"/>.
    /// </summary>
    public static long WorkToMatch(Policy policy) => policy.MaxWorkToMatch;

    /// <summary>
    /// The memory limit that a virtual host needs for definitions of this size, including the reserve that must stay free.
    /// </summary>
    public static long WithReserve(long bytes) => bytes + EngineState.ReserveOf(bytes, Growth.Definition);
}
