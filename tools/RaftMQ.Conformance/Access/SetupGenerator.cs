using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;

namespace RaftMQ.Conformance.Access;

/// <summary>
/// Makes a setup from a seed. Each topic appears only in some setups, so that absent keys are tested as well, and so that most
/// setups have nothing that stops a start. Each choice goes to a random file, because the order of the files decides.
/// </summary>
internal sealed class SetupGenerator
{
    private const string Mqtt = "rabbitmq_mqtt";
    private const string WebMqtt = "rabbitmq_web_mqtt";
    private const string Management = "rabbitmq_management";
    private const string Prometheus = "rabbitmq_prometheus";
    private const string Secret = "shop-secret";

    /// <summary>The file of the image is <c>10-defaults.conf</c>. So one of these is read before it, and one after it.</summary>
    private static readonly string[] LineFiles =
        ["rabbitmq.conf", "rabbitmq.conf", "conf.d/05-early.conf", "conf.d/20-late.conf"];

    private static readonly string[][] PluginLists =
    [
        [], [Management], [Management], [Prometheus], [Management, Prometheus], [Mqtt], [Management, Mqtt], [Management, Mqtt],
        [WebMqtt], [Management, Prometheus, Mqtt, WebMqtt], ["rabbitmq_management_agent"], ["rabbitmq_shovel_management"],
    ];

    /// <summary>The variables for the first user, without the prefix <c>RABBITMQ_</c>.</summary>
    private static readonly string[] FirstUserVariables =
    [
        $"DEFAULT_USER=shop DEFAULT_PASS={Secret}", $"DEFAULT_USER=shop DEFAULT_PASS={Secret}",
        $"DEFAULT_USER=shop DEFAULT_PASS={Secret}", $"DEFAULT_USER=shop DEFAULT_PASS={Secret} DEFAULT_VHOST=shop",
        $"DEFAULT_USER=shop DEFAULT_PASS={Secret} DEFAULT_VHOST=", "DEFAULT_USER=guest DEFAULT_PASS=guest", "DEFAULT_VHOST=shop",
        $"DEFAULT_PASS={Secret}", "DEFAULT_USER=shop DEFAULT_PASS=guest", "DEFAULT_USER=shop", "DEFAULT_USER=shop DEFAULT_PASS=",
        $"DEFAULT_USER= DEFAULT_PASS={Secret}", "DEFAULT_USER= DEFAULT_PASS=", $"DEFAULT_USER=shop DEFAULT_PASSWORD={Secret}",
        $"DEFAULT_USERNAME=shop DEFAULT_PASS={Secret}", $"USER=shop PASS={Secret}",
    ];

    private static readonly string[] OtherVariables =
    [
        "NODE_IP_ADDRESS=127.0.0.1", "NODE_IP_ADDRESS=127.0.0.1 NODE_PORT=5672", "NODE_IP_ADDRESS=0.0.0.0", "NODE_IP_ADDRESS=",
        "NODE_PORT=5673", "NODE_PORT=5672", "NODE_IP=127.0.0.1", "ENABLED_PLUGINS=", $"ENABLED_PLUGINS={Management}",
        $"ENABLED_PLUGINS={Mqtt},{Prometheus}", "ENABLED_PLUGINS_FILE=/etc/rabbitmq/missing",
        "CONFIG_FILES=/etc/rabbitmq/missing", "CONFIG_FILE=/etc/rabbitmq/missing.conf",
    ];

    private readonly Random _random;
    private readonly Setup _setup;
    private readonly List<string> _neededPlugins = [];
    private readonly OrderedDictionary<(string Application, string Key), string> _terms = [];

    private SetupGenerator(int seed)
    {
        // The first numbers of Random are similar for neighbouring seeds.
        _random = new Random(BitConverter.ToInt32(SHA256.HashData(BitConverter.GetBytes(seed))));
        _setup = new Setup(seed) { KeepsImageConfD = Chance(65), KeepsImagePlugins = Chance(90), HasTls = Chance(12) };
    }

    public static Setup Generate(int seed) => new SetupGenerator(seed).Generate();

    private static string Hash(string password) =>
        Convert.ToBase64String([.. "salt"u8, .. SHA256.HashData(Encoding.UTF8.GetBytes("salt" + password))]);

    private Setup Generate()
    {
        string[]? plugins = Chance(55) ? Pick(PluginLists) : null;
        bool hasMqtt = plugins is not null && plugins.Intersect([Mqtt, WebMqtt]).Any();
        (int Percent, Choice[] Choices)[] topics =
        [
            (45, Choice.LoopbackUsers), (8, Choice.LoopbackUsers), (22, Choice.Listeners), (22, Choice.Management),
            (20, Choice.Prometheus), (10, Choice.Backends), (_setup.HasTls ? 60 : 12, Choice.Mechanisms),
            (hasMqtt ? 35 : 8, Choice.AnonymousLogins), (hasMqtt ? 60 : 3, Choice.AnonymousDevices),
            (hasMqtt ? 40 : 3, Choice.Mqtt), (22, Choice.FirstUsers), (12, Choice.FirstRights), (8, Choice.Slips),
        ];
        foreach ((_, Choice[] choices) in topics.Where(topic => Chance(topic.Percent)))
        {
            Add(Pick(choices));
        }

        AddVariables(Chance(45) ? Pick(FirstUserVariables) : "");
        AddVariables(Chance(18) ? Pick(OtherVariables) : "");
        if (Chance(30))
        {
            AddDefinitions();
        }

        if (_setup.HasTls)
        {
            AddTls(hasMqtt);
        }

        AddTermsAndPlugins(plugins);
        if (Chance(15))
        {
            _setup.Files.TryAdd(Pick(["rabbitmq.conf", "conf.d/10-defaults.conf", "enabled_plugins", "advanced.config"]), "");
        }

        AddLogins();
        return _setup;
    }

    private bool Chance(int percent) => _random.Next(100) < percent;

    private T Pick<T>(T[] items) => items[_random.Next(items.Length)];

    private void Add(Choice choice)
    {
        if (choice.Plugin is not null)
        {
            _neededPlugins.Add(choice.Plugin);
        }

        if (choice.Terms is null || (choice.Lines is not null && Chance(65)))
        {
            string file = Pick(LineFiles);
            _setup.Files[file] = _setup.Files.GetValueOrDefault(file) + choice.Lines!.Replace("; ", "\n") + "\n";
            return;
        }

        bool isArgument = Chance(30);
        foreach (string term in choice.Terms.Split("; "))
        {
            if (isArgument)
            {
                const string Arguments = "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS";
                _setup.Variables[Arguments] = $"{_setup.Variables.GetValueOrDefault(Arguments)} -{term}".Trim();
            }
            else if (term.Split(' ') is [var application, var key, var value])
            {
                _terms[(application, key)] = value;
            }
        }
    }

    private void AddVariables(string assignments)
    {
        foreach (string[] parts in assignments.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(each => each.Split('=')))
        {
            _setup.Variables["RABBITMQ_" + parts[0]] = parts[1];
        }
    }

    private void AddTermsAndPlugins(string[]? plugins)
    {
        if (_terms.Count > 0)
        {
            IEnumerable<string> applications = _terms
                .GroupBy(term => term.Key.Application, term => $"{{{term.Key.Key}, {term.Value}}}")
                .Select(terms => $"{{{terms.Key}, [{string.Join(", ", terms)}]}}");
            _setup.Files[Chance(85) ? "advanced.config" : "rabbitmq.config"] = $"[{string.Join(",\n ", applications)}].\n";
        }

        if (plugins is not null || _neededPlugins.Count > 0)
        {
            string list = $"[{string.Join(',', (plugins ?? [Management, Prometheus]).Union(_neededPlugins))}].\n";
            _setup.Files["enabled_plugins"] = Chance(5) ? $"% {list}[].\n" : list;
        }
    }

    private void AddDefinitions()
    {
        string[] hosts = Pick<string[]>([["/"], ["/", "shop"], ["shop"]]);
        JsonArray users = [];
        JsonArray permissions = [];
        foreach (string name in ((string[])["guest", "shop", "app"]).Where(_ => Chance(55)))
        {
            users.Add(UserOf(name));
            foreach (string host in hosts.Where(_ => Chance(70)))
            {
                string configure = Pick([".*", ".*", ".*", "", "^$", @"^app\."]);
                permissions.Add(new JsonObject
                {
                    ["user"] = name,
                    ["vhost"] = host,
                    ["configure"] = configure,
                    ["write"] = ".*",
                    ["read"] = ".*",
                });
            }
        }

        JsonArray virtualHosts = [.. hosts.Select(host => new JsonObject { ["name"] = host })];
        (string Key, JsonArray List)[] parts = [("vhosts", virtualHosts), ("users", users), ("permissions", permissions)];
        IEnumerable<string> members = parts.Where(part => part.List.Count > 0 || Chance(50))
            .Select(part => $"\"{part.Key}\": {part.List.ToJsonString()}");
        _setup.Files["definitions.json"] = $"{{{string.Join(",\n ", members)}}}\n";
        Add(Pick(Choice.Definitions));
    }

    private JsonObject UserOf(string name)
    {
        string password = Chance(name == "guest" ? 80 : 10) ? "guest" : $"{name}-secret";
        string tag = Pick(["administrator", "administrator", "administrator", "management", "monitoring", "", "", "admin"]);
        var user = new JsonObject { ["name"] = name, ["tags"] = tag };
        if (Chance(50))
        {
            user["tags"] = tag.Length == 0 ? [] : new JsonArray(tag);
        }

        (string key, string value) = _random.Next(20) switch
        {
            < 12 => ("password_hash", Hash(password)),
            < 16 => ("password", password),
            < 18 => ("password_hash", ""),
            18 => ("password", ""),
            _ => ("passwort", password),
        };
        user[key] = value;
        user["hashing_algorithm"] = "rabbit_password_hashing_sha256";
        return user;
    }

    /// <summary>With certificates, each port of RaftMQ has TLS. So RabbitMQ gets such a port for each protocol.</summary>
    private void AddTls(bool hasMqtt)
    {
        static string FilesOf(string group) => $"{group}.cacertfile = /etc/rabbitmq/tls/ca.crt; "
            + $"{group}.certfile = /etc/rabbitmq/tls/tls.crt; {group}.keyfile = /etc/rabbitmq/tls/tls.key";

        Add(new Choice($"listeners.ssl.default = {Pick(["5671", "5671", "5671", "127.0.0.1:5671"])}; {FilesOf("ssl_options")}"));
        Add(new Choice($"management.ssl.port = 15671; {FilesOf("management.ssl")}"));
        Add(Pick(Choice.ClientCertificates));
        if (hasMqtt)
        {
            Add(new Choice($"mqtt.listeners.ssl.default = 8883; web_mqtt.ssl.port = 15676; {FilesOf("web_mqtt.ssl")}"));
        }
    }

    /// <summary>Combines each name in the setup with each password that its user might have got.</summary>
    private void AddLogins()
    {
        string all = string.Join('\n', [.. _setup.Files.Values, .. _setup.Variables.Values]);
        _setup.Logins.Add(Login.None);
        foreach (string user in ((string[])["guest", "shop", "app"]).Where(user => user == "guest" || Mentions(user)))
        {
            string[] passwords = ["guest", "", $"{user}-secret", user == "guest" ? Secret : "other-secret"];
            bool isImported = Mentions($"\"name\":\"{user}\",");
            _setup.Logins.AddRange(passwords.Where(each => each is "guest" or "" || Mentions(each) || (isImported && IsOwn(each)))
                .Select(password => new Login(user, password)));
            if (_setup.HasTls)
            {
                _setup.Logins.Add(new Login(user, Password: null));
            }

            bool IsOwn(string password) => password.StartsWith(user, StringComparison.Ordinal);
        }

        bool Mentions(string word) => all.Contains(word, StringComparison.Ordinal);
    }
}
