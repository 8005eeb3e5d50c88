using System.Collections.Immutable;

namespace RaftMQ.Server.Configuration;

/// <summary>The settings that go from a <see cref="ServeConfiguration"/> into a <see cref="NodePlan"/> unchanged.</summary>
internal abstract record NodeSettings
{
    public HttpOptions Http { get; init; } = MemoryShares.Http;

    /// <summary>The connections of all protocols together that the limit of open files allows.</summary>
    public int MaxClientSockets { get; init; } = int.MaxValue;

    /// <summary>Changes the limits of AMQP clients, which otherwise follow from the memory.</summary>
    public Func<AmqpOptions, AmqpOptions> Amqp { get; init; } = options => options;

    /// <summary>A path such as <c>/rabbitmq</c>, below which the HTTP ports serve everything, too; null for none.</summary>
    public string? PathPrefix { get; init; }

    public MqttOptions Mqtt { get; init; } = new();

    /// <summary>
    /// The maximum number of client connections from one remote address. The default is no limit in practice, because all honest
    /// clients may come from one address. A full port evicts the connections that have not logged in.
    /// </summary>
    public int MaxConnectionsPerAddress { get; init; } = 1_000_000;

    /// <summary>For each protocol, the addresses whose connections begin with a PROXY header.</summary>
    public ImmutableDictionary<Protocol, IPNetwork[]> Balancers { get; init; } = [];

    /// <summary>Who may log in besides the stored users, the limits of logins, and the first user.</summary>
    public AccessOptions Access { get; init; } = new();

    /// <summary>
    /// The protocols in which a client certificate logs in a user. Over AMQP, some libraries prefer an offered certificate to the
    /// password that their program has given. So AMQP is not among them by default, as in RabbitMQ.
    /// </summary>
    public ImmutableHashSet<Protocol> CertificateLogins { get; init; } = [Protocol.Http, Protocol.Mqtt, Protocol.WebMqtt];

    /// <summary>Whether the other protocols refuse an invalid client certificate, too. Otherwise they ignore it.</summary>
    public bool VerifiesAllCertificates { get; init; }

    /// <summary>The names of RabbitMQ's variables and keys that describe the first user and the first virtual host.</summary>
    public IReadOnlyList<string> FirstAccountSources { get; init; } = [];

    public StartDefinitions Definitions { get; init; } = new();

    public OpenIdSettings OpenId { get; init; } = new();

    public bool MetricsEnabled { get; init; } = true;

    /// <summary>The path of the Unix socket for health commands; null for none.</summary>
    public string? StatusSocket { get; init; }
}
