namespace RaftMQ.Server.Configuration.RabbitMq;

// The keys for ports. A node has one port for each protocol, which uses TLS if the node has certificates.
internal sealed partial class RabbitMqSettings
{
    private static bool IsOpen(ServeConfiguration configuration, ListenerKind kind) =>
        !configuration.Listeners.ContainsKey(kind) && !configuration.ClosedListeners.Contains(kind);

    private static bool IsLoopback(string host) =>
        host == "localhost" || (IPAddress.TryParse(host, out IPAddress? address) && IPAddress.IsLoopback(address));

    /// <summary>Reads a port alone, or an address in RabbitMQ's form, in which an IPv6 address has no brackets.</summary>
    private HostPort AddressOf(string text, string key)
    {
        int colon = text.LastIndexOf(':');
        string host = colon < 0 ? ServeDefaults.AllAddresses : text[..colon].Trim('[', ']');
        return Uri.CheckHostName(host) != UriHostNameType.Unknown
            && ushort.TryParse(text[(colon + 1)..], NumberStyles.None, CultureInfo.InvariantCulture, out ushort port) && port > 0
                ? new HostPort(host, port)
                : throw keys.Wrong(key, "this is neither a port from 1 to 65535 nor an address with a port");
    }

    /// <summary>Takes a key whose value describes what RaftMQ does anyway.</summary>
    private void TakeIf(string key, string value)
    {
        if (keys.Peek(key) == value)
        {
            keys.Take(key);
        }
    }

    /// <summary>Removes the keys for a port that RaftMQ's own settings have decided.</summary>
    /// <returns>The group of keys that describes the port; null if an own setting names its address.</returns>
    private string? GroupOf(ServeConfiguration configuration, ListenerKind kind, string prefix)
    {
        string group = configuration.TlsFolder is null ? $"{prefix}.tcp" : $"{prefix}.ssl";
        if (configuration.TlsFolder is not null)
        {
            keys.Override($"{prefix}.tcp");
        }

        if (IsOpen(configuration, kind))
        {
            return group;
        }

        bool hasOnlyAddresses = prefix.EndsWith("listeners", StringComparison.Ordinal);
        keys.Override(hasOnlyAddresses ? [group] : [$"{group}.ip", $"{group}.port", $"{group}.listener"]);
        return null;
    }

    /// <summary>
    /// If RabbitMQ had no listener for TLS, the port with TLS replaces the one in clear text, and must keep its restriction to
    /// one address. Call this before <see cref="GroupOf"/>, and use the result only if no key describes the port with TLS.
    /// </summary>
    /// <returns>Null if the node has no TLS, or if the port in clear text had all addresses.</returns>
    private string? TakeHostForTls(ServeConfiguration configuration, ListenerKind kind, string prefix)
    {
        if (configuration.TlsFolder is null || !IsOpen(configuration, kind))
        {
            return null;
        }

        string group = $"{prefix}.tcp";
        string? host = prefix.EndsWith("listeners", StringComparison.Ordinal) ? TakeListener(group)?.Host
            : keys.Take(group + ".ip");
        if (keys.Peek(group + ".listener") is { } listener and not None)
        {
            host = AddressOf(listener, group).Host;
        }

        return host is null || ServeDefaults.IsWildcard(host) ? null : host;
    }

    private ServeConfiguration WithAmqpPort(ServeConfiguration configuration)
    {
        const string HostVariable = "RABBITMQ_NODE_IP_ADDRESS";
        (string? host, string? port) = (keys.TakeVariable(HostVariable), keys.TakeVariable("RABBITMQ_NODE_PORT"));
        string? hostOfFile = TakeHostForTls(configuration, Protocol.Amqp.Listener, "listeners");
        if (GroupOf(configuration, Protocol.Amqp.Listener, "listeners") is not { } group)
        {
            return configuration;
        }

        if (configuration.TlsFolder is null && (host ?? port) is not null)
        {
            keys.Override(group);
            string text = $"{host ?? ServeDefaults.AllAddresses}:{port ?? $"{Protocol.Amqp.UsualPorts.Plain}"}";
            return configuration.With(Protocol.Amqp.Listener, AddressOf(text, $"{HostVariable}, RABBITMQ_NODE_PORT"));
        }

        if (TakeNone(group) && configuration.TlsFolder is null)
        {
            throw keys.Wrong(
                group, "RabbitMQ's configuration forbids AMQP in clear text, and this node has no certificates; set "
                + "RAFTMQ_TLS_FOLDER (docs/operations/secure-a-cluster.md), or RAFTMQ_AMQP_LISTEN=off");
        }

        HostPort? address = TakeListener(group);
        if (address is null && (host ?? hostOfFile) is { } restricted)
        {
            address = AddressOf($"{restricted}:{Protocol.Amqp.UsualPorts.Tls}", HostVariable);
        }

        return address is null ? configuration : configuration.With(Protocol.Amqp.Listener, address);
    }

    /// <summary>Whether a group of listeners is turned off.</summary>
    private bool TakeNone(string group) => keys.Take(group) switch
    {
        null => false,
        None => true,
        _ => throw keys.Wrong(group, $"only {None} is allowed; for an address, write {group}.default"),
    };

    /// <summary>Takes the listener <c>default</c> of a group, or else its first listener. Null if the group has none.</summary>
    private HostPort? TakeListener(string group)
    {
        string[] listeners = [.. keys.Below(group).OrderBy(each => each != group + ".default")];
        if (listeners.Length == 0)
        {
            return null;
        }

        HostPort address = AddressOf(keys.Take(listeners[0])!, listeners[0]);
        foreach (string key in listeners[1..])
        {
            // Many files name one port twice, for IPv4 and for IPv6.
            HostPort other = AddressOf(keys.Peek(key)!, key);
            if (other.Port == address.Port && ServeDefaults.IsWildcard(other.Host) && ServeDefaults.IsWildcard(address.Host))
            {
                keys.Take(key);
                address = address with { Host = ServeDefaults.AllAddresses };
            }
            else if (other.Port == address.Port && IsLoopback(other.Host) && IsLoopback(address.Host))
            {
                keys.Override(key);
            }
        }

        return address;
    }

    private ServeConfiguration WithManagementPort(ServeConfiguration configuration)
    {
        const string Old = "management.listener";
        bool hasTls = configuration.TlsFolder is not null;
        bool oldHasTls = keys.TakeFlag(Old + ".ssl") == true;
        if (oldHasTls && !hasTls)
        {
            throw keys.Wrong(Old + ".ssl", $"RaftMQ cannot obey this key; {UnusedSettings.UseTls}");
        }

        string? hostForTls = TakeHostForTls(configuration, ListenerKind.Management, "management");
        string? group = GroupOf(configuration, ListenerKind.Management, "management");
        (string? host, string? port) = group is null ? default : (keys.Take(group + ".ip"), keys.Take(group + ".port"));
        if (group is not null && oldHasTls == hasTls)
        {
            host ??= keys.Take(Old + ".ip");
            port ??= keys.Take(Old + ".port");
        }

        if (group is not null && (host ?? port) is null)
        {
            host = hostForTls ?? keys.Take(Old + ".ip");
        }

        keys.Override(Old + ".ip", Old + ".port");
        if ((host ?? port) is null)
        {
            return configuration;
        }

        port ??= $"{ServeDefaults.UsualPort(ListenerKind.Management, hasTls)}";
        return WithManagementAddress(configuration, AddressOf($"{host ?? ServeDefaults.AllAddresses}:{port}", "management"));
    }

    /// <summary>The client port serves the management API, too. So a restriction of the address must hold for both.</summary>
    private ServeConfiguration WithManagementAddress(ServeConfiguration configuration, HostPort address)
    {
        if (IsOpen(configuration, ListenerKind.Client) && configuration.Members.Count == 0)
        {
            HostPort client = address with { Port = ListenerKind.Client.ExamplePort };
            configuration =
                ServeDefaults.IsWildcard(address.Host) ? configuration : configuration.With(ListenerKind.Client, client);
            return address == client ? configuration.Without(ListenerKind.Management)
                : configuration.With(ListenerKind.Management, address);
        }

        string clientHost = configuration.Listeners.GetValueOrDefault(ListenerKind.Client)?.Host ?? ServeDefaults.AllAddresses;
        if (!ServeDefaults.IsWildcard(address.Host) && clientHost != address.Host && !IsLoopback(clientHost))
        {
            throw keys.Wrong(
                "management", "the ip restricts the management API, but the client port serves that API on other addresses; "
                    + "set RAFTMQ_CLIENT_LISTEN to the same ip, or remove the key");
        }

        return configuration.With(ListenerKind.Management, address);
    }

    /// <summary>
    /// Closes the ports that RabbitMQ has only with a plugin. The client port serves the management API, so it counts as such a
    /// port. It stays on loopback, for the commands in the container.
    /// </summary>
    /// <param name="own">RaftMQ's own settings. A port that they name stays, and so does the client address of a member.</param>
    private ServeConfiguration WithoutPortsOfDisabledPlugins(ServeConfiguration configuration, ServeConfiguration own)
    {
        (string Plugin, ListenerKind Port)[] ports =
            [(EnabledPlugins.Management, ListenerKind.Management), (EnabledPlugins.Prometheus, ListenerKind.Metrics)];
        foreach ((string plugin, ListenerKind port) in ports)
        {
            if (keys.Plugins.Has(plugin) || own.Listeners.ContainsKey(port))
            {
                continue;
            }

            if (configuration.Listeners.TryGetValue(port, out HostPort? named))
            {
                warnings.Add($"port {named.Port} stays closed, because enabled_plugins does not name {plugin}");
            }

            configuration = configuration.Without(port);
        }

        bool isClientPortNamed = own.Listeners.ContainsKey(ListenerKind.Client) || own.Members.Count > 0;
        return isClientPortNamed || keys.Plugins.Has(EnabledPlugins.Management) ? configuration
            : configuration.With(ListenerKind.Client, new HostPort(ServeDefaults.Loopback, ListenerKind.Client.ExamplePort));
    }

    /// <summary>The metrics port has neither a login nor TLS, so it stays closed if RabbitMQ's port had one of them.</summary>
    private ServeConfiguration WithMetricsPort(ServeConfiguration configuration)
    {
        const string Login = "prometheus.authentication.enabled";
        const string Listener = "prometheus.tcp.listener";
        if (configuration.ClosedListeners.Contains(ListenerKind.Metrics) || !configuration.MetricsEnabled)
        {
            keys.Override("prometheus");
            return configuration;
        }

        string? protection = keys.TakeFlag(Login) == true ? Login : keys.Below("prometheus.ssl").FirstOrDefault();
        if (configuration.Listeners.ContainsKey(ListenerKind.Metrics))
        {
            keys.Override("prometheus");
            return protection is null ? configuration : throw keys.Wrong(
                protection, "RAFTMQ_METRICS_LISTEN opens a port that has neither a login nor TLS; remove that setting, and "
                    + "read /metrics on another HTTP port (docs/operations/monitoring.md), or remove the key");
        }

        (string? host, string? port) = (keys.Take("prometheus.tcp.ip"), keys.Take("prometheus.tcp.port"));
        string? listener = keys.Take(Listener);
        if (protection is not null)
        {
            Array.ForEach(keys.Below("prometheus.ssl"), key => keys.Take(key));
            warnings.Add(
                $"{protection}: the metrics port stays closed, because it has neither a login nor TLS; "
                + "read /metrics on another HTTP port, with a login (docs/operations/monitoring.md)");
            return configuration.Without(ListenerKind.Metrics);
        }

        if (listener is not null)
        {
            return listener == None ? configuration.Without(ListenerKind.Metrics)
                : throw keys.Wrong(Listener, "only none is allowed; for an address, set prometheus.tcp.ip and .port");
        }

        string address = $"{host ?? ServeDefaults.AllAddresses}:{port ?? $"{ListenerKind.Metrics.ExamplePort}"}";
        return (host ?? port) is null ? configuration
            : configuration.With(ListenerKind.Metrics, AddressOf(address, "prometheus.tcp"));
    }
}
