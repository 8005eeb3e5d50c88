namespace RaftMQ.Server.Configuration.RabbitMq;

// The keys that say who may log in, and how.
internal sealed partial class RabbitMqSettings
{
    /// <summary>The key in the image's file. RabbitMQ's own key would also open a guest that an import has brought.</summary>
    private const string FirstGuestKey = "raftmq.open_first_guest";

    /// <summary>The groups of keys for TLS, with the protocols whose ports they describe.</summary>
    private static readonly (string Group, Protocol[] Protocols)[] TlsGroups =
    [
        ("ssl_options", [Protocol.Amqp, Protocol.Mqtt]), ("management.ssl", [Protocol.Http]),
        ("management.listener.ssl_opts", [Protocol.Http]), ("web_mqtt.ssl", [Protocol.WebMqtt]), ("ssl", []),
    ];

    /// <summary>The options that the TLS folder replaces, or that tune a handshake.</summary>
    private static readonly string[] ReplacedTlsOptions =
    [
        "cacertfile", "certfile", "keyfile", "password", "depth", "honor_cipher_order", "honor_ecc_order", "log_alert",
        "log_level", "reuse_sessions", "secure_renegotiate", "client_renegotiation",
    ];

    private ServeConfiguration WithLoopbackUsers(ServeConfiguration configuration)
    {
        const string Key = "loopback_users";
        const string OfGuest = $"{Key}.{User.Guest}";
        LoginChoices logins = configuration.Logins with
        {
            OpenFirstGuestLine = keys.TakeFlag(FirstGuestKey) == true ? keys.PlaceOf(FirstGuestKey) : null,
        };
        if (logins.OpenGuestLine is not null)
        {
            keys.Override(Key);
            return configuration with { Logins = logins };
        }

        // The two lists add up, so that neither can lift a restriction of the other.
        string? line = keys.Peek(Key) == None ? Key : keys.Peek(OfGuest) == "false" ? OfGuest : null;
        return configuration with
        {
            Logins = logins with
            {
                LoopbackUsers = [.. TakeSwitches(Key, usual: null).Union(logins.LoopbackUsers ?? [])],
                OpenGuestLine = line is null ? null : keys.PlaceOf(line),
            },
        };
    }

    private void RequireOwnBackend() =>
        RequireAnyOf("auth_backends", ["internal", "rabbit_auth_backend_internal"], "RaftMQ checks logins with its own users");

    private ServeConfiguration WithMechanisms(ServeConfiguration configuration)
    {
        const string Key = "auth_mechanisms";
        RequireAnyOf(Key, ["PLAIN"], "RaftMQ cannot turn off logins with a password");
        string? external = Array.Find(keys.Below(Key), key => keys.Peek(key) == "EXTERNAL");
        if (external is not null && configuration is { TlsFolder: not null, Logins.AmqpExternal: null } && HasWorkingExternal())
        {
            keys.Take(external);
            configuration = configuration with { CertificateLogins = configuration.CertificateLogins.Add(Protocol.Amqp) };
        }

        Array.ForEach(keys.Below(Key), key => TakeIf(key, "AMQPLAIN"));

        // Leaving these two out refuses only clients without a password.
        keys.Override([.. keys.Below(Key).Where(key => keys.Peek(key) is "EXTERNAL" or "ANONYMOUS")]);
        return configuration;
    }

    /// <summary>If the files describe RabbitMQ's own TLS, then their absent keys decide whether a certificate logs in.</summary>
    private bool HasWorkingExternal()
    {
        const string NameKey = "ssl_cert_login_from";
        if (keys.Below("ssl_options").Length == 0)
        {
            return true;
        }

        if (!keys.Plugins.Has(EnabledPlugins.External) || keys.Peek("ssl_options.verify") != "verify_peer")
        {
            return false;
        }

        return keys.Peek(NameKey) == "common_name" ? true : throw keys.Wrong(
            NameKey, $"RaftMQ takes the user from the common name of a certificate; name your users so, and write {NameKey} = "
            + "common_name");
    }

    /// <summary>Refuses a list with which RabbitMQ would not accept the logins that RaftMQ accepts.</summary>
    private void RequireAnyOf(string key, string[] ours, string why)
    {
        string[] all = keys.Below(key);
        string[] same = Array.FindAll(all, each => each.Count(c => c == '.') == 1 && ours.Contains(keys.Peek(each)));
        if (all.Length > 0 && same.Length == 0)
        {
            throw keys.Wrong(
                key, $"{why}, but your RabbitMQ configuration does not allow such logins; remove these keys, or name {ours[0]}");
        }

        Array.ForEach(same, each => keys.Take(each));
    }

    /// <summary>Without certificates, nothing takes the keys for TLS, so they are refused.</summary>
    private ServeConfiguration WithCertificateChecks(ServeConfiguration configuration)
    {
        if (configuration.TlsFolder is null)
        {
            return configuration;
        }

        foreach ((string group, Protocol[] protocols) in TlsGroups)
        {
            configuration = WithVerify(configuration, group, protocols);
            keys.Override([.. ReplacedTlsOptions.Select(option => $"{group}.{option}")]);
            if (keys.Below($"{group}.versions").Any(key => keys.Peek(key) == "tlsv1.2"))
            {
                keys.Override($"{group}.versions");
            }
        }

        TakeIf("ssl_cert_login_from", "common_name");
        Protocol[] withoutLogin = keys.TakeFlag("mqtt.ssl_cert_login") == false ? [Protocol.Mqtt, Protocol.WebMqtt] : [];
        return configuration with { CertificateLogins = configuration.CertificateLogins.Except(withoutLogin) };
    }

    private ServeConfiguration WithVerify(ServeConfiguration configuration, string group, Protocol[] protocols)
    {
        string key = $"{group}.verify";
        string demand = $"{group}.fail_if_no_peer_cert";
        return keys.Take(key) switch
        {
            null => configuration,
            "verify_none" => configuration with { CertificateLogins = configuration.CertificateLogins.Except(protocols) },
            "verify_peer" when keys.Peek(demand) is not null => configuration with { VerifiesAllCertificates = true },
            "verify_peer" => throw keys.Wrong(
                key, $"with this key alone, RabbitMQ demands a certificate of each client, but a node cannot; "
                + $"add {demand} = false, and give the users no passwords if only a certificate may log them in"),
            _ => throw keys.Wrong(key, "write verify_peer or verify_none"),
        };
    }
}
