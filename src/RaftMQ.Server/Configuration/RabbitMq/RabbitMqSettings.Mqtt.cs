namespace RaftMQ.Server.Configuration.RabbitMq;

// The keys of the plugins rabbitmq_mqtt and rabbitmq_web_mqtt.
internal sealed partial class RabbitMqSettings
{
    private ServeConfiguration WithMqtt(ServeConfiguration configuration)
    {
        configuration = keys.Plugins.Has(EnabledPlugins.WebMqtt) ? WithWebMqttPort(configuration) : configuration;
        configuration = keys.Plugins.Has(EnabledPlugins.Mqtt) ? WithMqttPort(configuration) : configuration;

        // The keys of a port that stays closed cannot matter.
        if (!configuration.Listeners.Keys.Any(kind => kind.Protocol == Protocol.WebMqtt))
        {
            keys.Override("web_mqtt");
        }

        if (!configuration.ServesDevices)
        {
            keys.Override("mqtt", "anonymous_login_user", "anonymous_login_pass");
            return configuration;
        }

        // If only an own setting has opened a port, the addresses in the file are still there.
        GroupOf(configuration, Protocol.Mqtt.Listener, "mqtt.listeners");
        GroupOf(configuration, Protocol.WebMqtt.Listener, "web_mqtt");
        return WithAnonymousLogin(WithSessionExpiry(WithMqttVirtualHost(configuration)));
    }

    private ServeConfiguration WithMqttPort(ServeConfiguration configuration)
    {
        string host = TakeHostForTls(configuration, Protocol.Mqtt.Listener, "mqtt.listeners") ?? ServeDefaults.AllAddresses;
        if (GroupOf(configuration, Protocol.Mqtt.Listener, "mqtt.listeners") is not { } group)
        {
            return configuration;
        }

        int port = ServeDefaults.UsualPort(Protocol.Mqtt.Listener, configuration.TlsFolder is not null);
        return TakeNone(group) ? configuration.Without(Protocol.Mqtt.Listener)
            : configuration.With(Protocol.Mqtt.Listener, TakeListener(group) ?? new HostPort(host, port));
    }

    private ServeConfiguration WithWebMqttPort(ServeConfiguration configuration)
    {
        string? hostForTls = TakeHostForTls(configuration, Protocol.WebMqtt.Listener, "web_mqtt");
        if (GroupOf(configuration, Protocol.WebMqtt.Listener, "web_mqtt") is not { } group)
        {
            return configuration;
        }

        string? listener = keys.Take(group + ".listener") ?? keys.Take(group);
        if (listener == None)
        {
            return configuration.Without(Protocol.WebMqtt.Listener);
        }

        string? port = keys.Take(group + ".port");
        string host = keys.Take(group + ".ip") ?? (port is null ? hostForTls : null) ?? ServeDefaults.AllAddresses;
        port ??= $"{ServeDefaults.UsualPort(Protocol.WebMqtt.Listener, configuration.TlsFolder is not null)}";
        return configuration.With(Protocol.WebMqtt.Listener, AddressOf(listener ?? $"{host}:{port}", group));
    }

    private ServeConfiguration WithMqttVirtualHost(ServeConfiguration configuration)
    {
        const string Key = "mqtt.vhost";
        if (configuration.Mqtt.VirtualHost != new MqttOptions().VirtualHost || keys.Take(Key) is not { } name)
        {
            keys.Override(Key);
            return configuration;
        }

        return QueueName.Of(name).IsValid ? configuration with { Mqtt = configuration.Mqtt with { VirtualHost = name } }
            : throw keys.Wrong(Key, "this is not the name of a virtual host");
    }

    private ServeConfiguration WithSessionExpiry(ServeConfiguration configuration)
    {
        const string Key = "mqtt.max_session_expiry_interval_seconds";
        const string OldKey = "mqtt.subscription_ttl";
        long? expiryMs = configuration.Mqtt.MaxSessionExpiryMs
            ?? (keys.TakeNumber(Key, 0, uint.MaxValue) * 1_000)
            ?? keys.TakeNumber(OldKey, 0, long.MaxValue);
        keys.Override(Key, OldKey);
        var setting = (NumberSetting)Settings.Find("mqtt.maxSessionExpiryMs")!;
        return expiryMs is null ? configuration : setting.Put(configuration, Math.Min(expiryMs.Value, setting.Max));
    }

    /// <summary>Unlike RabbitMQ, a container accepts a device without a user name only if a key asks for that.</summary>
    private ServeConfiguration WithAnonymousLogin(ServeConfiguration configuration)
    {
        const string Key = "mqtt.allow_anonymous";
        bool? isAllowed = keys.TakeFlag(Key);
        string? user = keys.Take("anonymous_login_user") ?? keys.Take("mqtt.default_user");
        string? password = keys.Take("anonymous_login_pass") ?? keys.Take("mqtt.default_pass");
        keys.Override("mqtt.default_user", "mqtt.default_pass");
        if (isAllowed == false || user == None)
        {
            return !configuration.Logins.AllowsAnonymous ? configuration : throw keys.Wrong(
                Key, $"the file forbids anonymous clients, but the node admits them; set {LoginSettings.AnonymousKey}=false");
        }

        return isAllowed is null && user is null ? configuration : configuration with
        {
            Logins = configuration.Logins with { AnonymousDevice = new(user ?? User.Guest, password ?? User.Guest) },
        };
    }
}
