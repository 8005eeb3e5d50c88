namespace RaftMQ.Server.Configuration.RabbitMq;

/// <summary>
/// The names in <c>enabled_plugins</c>. RaftMQ has no plugins, but a container opens a port only if RabbitMQ would run the plugin
/// of that port.
/// </summary>
internal sealed partial record EnabledPlugins(IReadOnlyList<string> Names)
{
    public const string FileVariable = "RABBITMQ_ENABLED_PLUGINS_FILE";

    public const string Management = "rabbitmq_management";

    public const string Prometheus = "rabbitmq_prometheus";

    public const string Mqtt = "rabbitmq_mqtt";

    public const string WebMqtt = "rabbitmq_web_mqtt";

    public const string External = "rabbitmq_auth_mechanism_ssl";

    /// <summary>The plugins that open a port or a login. The other built-in features are always on.</summary>
    public static readonly string[] Switchable = [Management, Prometheus, Mqtt, WebMqtt, External];

    /// <summary>The plugins whose main functions are part of RaftMQ.</summary>
    private static readonly string[] BuiltIn =
    [
        .. Switchable, "rabbitmq_management_agent", "rabbitmq_web_dispatch", "rabbitmq_delayed_message_exchange",
        "rabbitmq_consistent_hash_exchange", "rabbitmq_amqp1_0",
    ];

    public IEnumerable<string> NotBuiltIn => Names.Except(BuiltIn);

    public static EnabledPlugins Parse(string text) =>
        new([.. Plugin().Matches(text).Select(match => match.Groups[1].Value).Where(name => name.Length > 0)]);

    /// <summary>A missing file names no plugin.</summary>
    /// <exception cref="ConfigurationException">The file cannot be read.</exception>
    public static EnabledPlugins Read(string file) => Parse(File.Exists(file) ? RabbitMqKeys.ReadText(file) : "");

    /// <summary>Whether a name enables a plugin: its own name does, and so does that of each plugin that depends on it.</summary>
    public static bool Enables(string name, string plugin) => name == plugin || plugin switch
    {
        Mqtt => name == WebMqtt,
        Management => name is "rabbitmq_top" or "rabbitmq_tracing" or "rabbitmq_shovel_management"
            or "rabbitmq_federation_management",
        Prometheus => name is "rabbitmq_shovel_prometheus" or "rabbitmq_federation_prometheus",
        _ => false,
    };

    public bool Has(string plugin) => Names.Any(name => Enables(name, plugin));

    [GeneratedRegex(@"[%#].*|(\w+)")]
    private static partial Regex Plugin();
}
