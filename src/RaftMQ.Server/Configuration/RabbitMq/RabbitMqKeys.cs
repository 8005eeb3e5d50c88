namespace RaftMQ.Server.Configuration.RabbitMq;

/// <summary>
/// RabbitMQ's configuration: the <c>RABBITMQ_</c> variables, and the keys of its files, named as in <c>rabbitmq.conf</c>. Taking
/// a value removes it, and <see cref="UnusedSettings"/> decides on the rest. No message quotes a value, because it may be secret.
/// </summary>
internal sealed partial class RabbitMqKeys(IReadOnlyDictionary<string, string> environment, ICollection<string> warnings)
{
    public const string VariablePrefix = "RABBITMQ_";

    public const string UsualFolder = "etc/rabbitmq";

    private const string BitnamiFolder = "opt/bitnami/rabbitmq/etc/rabbitmq";
    private const string BitnamiMountedFolder = "bitnami/rabbitmq/conf";
    private const string BitnamiPrefix = "BITNAMI_";
    private const int MaxFiles = 100;

    /// <summary>The variables of Bitnami's image that stand for a key. A key in a file replaces them.</summary>
    private static readonly (string Variable, string Key)[] BitnamiKeys =
    [
        ("RABBITMQ_NODE_PORT_NUMBER", "listeners.tcp.default"),
        ("RABBITMQ_MANAGER_PORT_NUMBER", "management.tcp.port"),
        ("RABBITMQ_MANAGER_BIND_IP", "management.tcp.ip"),
        ("RABBITMQ_MANAGEMENT_PORT_NUMBER", "management.tcp.port"),
        ("RABBITMQ_MANAGEMENT_BIND_IP", "management.tcp.ip"),
        ("RABBITMQ_NODE_DEFAULT_QUEUE_TYPE", "default_queue_type"),
        ("RABBITMQ_CLUSTER_NODE_NAME", "cluster_formation.classic_config.nodes.0"),
    ];

    private readonly OrderedDictionary<string, string> _keys = [];

    /// <summary>For each key, the file and the line, or the variable, that has set it.</summary>
    private readonly Dictionary<string, string> _places = [];
    private readonly List<string> _overridden = [];

    /// <summary>For each key that refers to a variable that is not set, the name of that variable.</summary>
    private readonly Dictionary<string, string> _unsetVariables = [];
    private readonly HashSet<string> _takenVariables = [];
    private int _files;

    /// <summary>RabbitMQ's folder of configuration, Bitnami's, and the one that Bitnami's users mount.</summary>
    private string[] _folders = [];

    public EnabledPlugins Plugins { get; private set; } = new([]);

    public IReadOnlyDictionary<string, string> Variables => environment;

    /// <summary>A file that has no text at all, as a failed template leaves it; null for none.</summary>
    public string? EmptyFile { get; private set; }

    /// <summary>Whether a file should be there, but is not. It may have named the first user.</summary>
    public bool IsFileMissing { get; private set; }

    /// <summary>See <see cref="Override"/>.</summary>
    public IEnumerable<string> OverriddenKeys => _overridden;

    /// <summary>The keys that no setting has read, with their values.</summary>
    public IEnumerable<KeyValuePair<string, string>> OtherKeys => _keys;

    /// <summary>The variables that are not empty and that no setting has read, with their values.</summary>
    public IEnumerable<KeyValuePair<string, string>> OtherVariables => environment
        .Where(variable => variable.Key.StartsWith(VariablePrefix, StringComparison.Ordinal)
            || variable.Key.StartsWith(BitnamiPrefix, StringComparison.Ordinal))
        .Where(variable => variable.Value.Length > 0 && !_takenVariables.Contains(variable.Key))
        .OrderBy(variable => variable.Key, StringComparer.Ordinal);

    /// <summary>Reads a small text file.</summary>
    /// <exception cref="ConfigurationException">The file cannot be read.</exception>
    public static string ReadText(string file)
    {
        try
        {
            return TextFile.Read(file);
        }
        catch (TextFileException unreadable)
        {
            throw new ConfigurationException("", unreadable.Message);
        }
    }

    /// <summary>The value of a variable. Null if it is empty, which Compose makes of an unset <c>${X}</c>.</summary>
    public string? TakeVariable(string name)
    {
        _takenVariables.Add(name);
        return environment.GetValueOrDefault(name) is { Length: > 0 } value ? value : null;
    }

    /// <summary>The value of a key, which stays in <see cref="OtherKeys"/>; null if it is missing.</summary>
    /// <exception cref="ConfigurationException">The value is empty, or refers to a variable that is not set.</exception>
    public string? Peek(string key, bool mayBeEmpty = false)
    {
        if (!_keys.TryGetValue(key, out string? value))
        {
            return null;
        }

        if (_unsetVariables.TryGetValue(key, out string? variable))
        {
            throw Wrong(key, $"the value refers to the variable {variable}, which is not set");
        }

        return value.Length > 0 || mayBeEmpty ? value
            : throw Wrong(key, "the value is empty; write one, in single quotes if it has a #");
    }

    /// <summary>Removes a key, and returns its value; null if it is missing.</summary>
    /// <inheritdoc cref="Peek"/>
    public string? Take(string key, bool mayBeEmpty = false)
    {
        string? value = Peek(key, mayBeEmpty);
        _keys.Remove(key);
        return value;
    }

    /// <exception cref="ConfigurationException">The value is neither true nor false.</exception>
    public bool? TakeFlag(string key) => Take(key) switch
    {
        null => null,
        "true" => true,
        "false" => false,
        _ => throw Wrong(key, "write true or false, in lower case"),
    };

    /// <summary>Takes a whole number. The words <c>infinity</c> and <c>undefined</c> give <paramref name="max"/>.</summary>
    /// <exception cref="ConfigurationException">The value is not a number in the range.</exception>
    public long? TakeNumber(string key, long min, long max) => Take(key) switch
    {
        null => null,
        "infinity" or "undefined" => max,
        var text when long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long number)
            && number >= min && number <= max => number,
        _ => throw Wrong(key, $"write a whole number {(max == long.MaxValue ? $"of at least {min}" : $"from {min} to {max}")}"),
    };

    /// <summary>Removes keys and those below them, because another setting has decided the matter.</summary>
    public void Override(params string[] groups)
    {
        foreach (string key in groups.SelectMany(group => Below(group).Prepend(group)))
        {
            if (_keys.Remove(key))
            {
                _overridden.Add(key);
            }
        }
    }

    /// <summary>The error for a key, or for a group of keys. It names the file and the line.</summary>
    public ConfigurationException Wrong(string key, string reason) => new(PlaceOf(key), reason);

    /// <summary>A key with the file and the line, or the variable, that has set it.</summary>
    public string PlaceOf(string key)
    {
        string? place = _places.GetValueOrDefault(key)
            ?? _places.FirstOrDefault(each => each.Key.StartsWith(key + ".", StringComparison.Ordinal)).Value;
        return place is null ? key : $"{place}: {key}";
    }

    /// <summary>The keys that continue a key with a dot, for example <c>listeners.tcp.1</c> for <c>listeners.tcp</c>.</summary>
    public string[] Below(string key) => [.. _keys.Keys.Where(each => each.StartsWith(key + ".", StringComparison.Ordinal))];

    /// <summary>Reads the files and the Erlang arguments in RabbitMQ's order. A later value replaces an earlier one.</summary>
    /// <param name="root">The root of the file system.</param>
    /// <exception cref="ConfigurationException">A file cannot be read or parsed.</exception>
    public void ReadAll(string root)
    {
        _folders = [Path.Combine(root, UsualFolder), Path.Combine(root, BitnamiFolder), Path.Combine(root, BitnamiMountedFolder)];
        ReadBitnamiVariables();
        string mainVariable = TakeVariable("RABBITMQ_CONF_FILE") is null ? "RABBITMQ_CONFIG_FILE" : "RABBITMQ_CONF_FILE";
        string[] files =
        [
            .. FilesOf(
                mainVariable, "rabbitmq",
                main => Path.GetExtension(main) is ".conf" or ".config" ? [main] : [main + ".config", main + ".conf"]),
            .. _folders[1..].Select(folder => Path.Combine(folder, "custom.conf")),
            .. FilesOf(
                "RABBITMQ_CONFIG_FILES", "conf.d",
                more => Matching(Directory.Exists(more) ? Path.Combine(more, "*.conf") : more)),
            .. FilesOf("RABBITMQ_ADVANCED_CONFIG_FILE", "advanced.config", file => [file]),
        ];
        Array.ForEach(files, ReadFile);
        ReadArguments("RABBITMQ_SERVER_ERL_ARGS");
        ReadArguments("RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS");
        ReadArguments("RABBITMQ_SERVER_START_ARGS");
        ReadAllPlugins(PlacesOf(TakeVariable(EnabledPlugins.FileVariable), "enabled_plugins"));
        Array.ForEach(FilesOf("RABBITMQ_CONF_ENV_FILE", "rabbitmq-env.conf", file => [file]), CheckVariablesIn);
    }

    /// <summary>The files that a variable stands for. Only the usual files may be missing without a consequence.</summary>
    /// <param name="usual">The name in the folders of configuration.</param>
    private string[] FilesOf(string variable, string usual, Func<string, string[]> expand)
    {
        string? named = TakeVariable(variable);
        string[] files = [.. PlacesOf(named, usual).SelectMany(expand)];
        if (named is not null && !PlacesOf(null, usual).Any(IsNamed) && !files.Any(Path.Exists))
        {
            IsFileMissing = true;
            warnings.Add($"{variable} names a file that does not exist: {files.LastOrDefault(named)}");
        }

        return files;

        bool IsNamed(string path) =>
            named.TrimEnd('/') == path || named == path + ".conf" || named == Path.Combine(path, "*.conf");
    }

    /// <summary>Bitnami's image copies the mounted folder into its own. So a path in its own folder stands for both.</summary>
    /// <param name="named">The path in a variable; null for the usual name in all folders.</param>
    private string[] PlacesOf(string? named, string usual) => named switch
    {
        null => Array.ConvertAll(_folders, folder => Path.Combine(folder, usual)),
        _ when Mounts.IsIn(named, _folders[1]) => [named, _folders[2] + named[_folders[1].Length..]],
        _ => [named],
    };

    /// <summary>The paths that match a pattern with wildcards in its last part, in the order of their names.</summary>
    private static string[] Matching(string pattern)
    {
        string? folder = Path.GetDirectoryName(Path.GetFullPath(pattern));
        try
        {
            return !Directory.Exists(folder) ? []
                : [.. Directory.GetFileSystemEntries(folder, Path.GetFileName(pattern)).Order(StringComparer.Ordinal)];
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new ConfigurationException(folder!, $"the folder cannot be read: {failure.Message}");
        }
    }

    private static ErlangTerm[] ParseTerms(string text, string place)
    {
        try
        {
            return ErlangTerm.ParseAll(text);
        }
        catch (FormatException wrong)
        {
            throw new ConfigurationException(place, $"these are not Erlang terms: {wrong.Message}");
        }
    }

    private void Set(string key, string value, string place)
    {
        _unsetVariables.Remove(key);
        _keys[key] = value;
        _places[key] = place;
    }

    private void ReadBitnamiVariables()
    {
        foreach ((string variable, string key) in BitnamiKeys)
        {
            if (TakeVariable(variable) is { } value)
            {
                Set(key, value, variable);
            }
        }

        const string Loads = "RABBITMQ_LOAD_DEFINITIONS";
        if (environment.GetValueOrDefault(Loads)?.ToUpperInvariant() is "YES" or "TRUE" or "1")
        {
            TakeVariable(Loads);
            Set("management.load_definitions", TakeVariable("RABBITMQ_DEFINITIONS_FILE") ?? "/app/load_definition.json", Loads);
        }
    }

    private void ReadFile(string file)
    {
        if (Directory.Exists(file))
        {
            IsFileMissing = true;
            warnings.Add(
                $"{file} is ignored, because it is a folder; Docker creates one if the mounted file is missing on the host");
        }
        else if (File.Exists(file))
        {
            string text = ++_files <= MaxFiles ? ReadText(file)
                : throw new ConfigurationException(file, $"RabbitMQ's configuration has more than {MaxFiles} files");
            EmptyFile ??= string.IsNullOrWhiteSpace(text) ? file : null;
            string[] lines = text.Split('\n', StringSplitOptions.TrimEntries);

            // The content decides, because some files with Erlang terms are called rabbitmq.conf.
            string? first = lines.FirstOrDefault(line => line is not ([] or ['%' or '#', ..]));
            if (first is null && Path.GetExtension(file) == ".config")
            {
                throw new ConfigurationException(file, "the file has no settings; restore them, or write an empty list: [].");
            }

            if (first is ['[', ..])
            {
                ReadTerms(file, ParseTerms(string.Join('\n', lines.SkipWhile(line => !line.StartsWith('['))), file));
            }
            else
            {
                ReadLines(file, lines);
            }
        }
    }

    private void ReadTerms(string file, ErlangTerm[] terms)
    {
        ErlangTerm all = terms[0];
        if (terms is not ([_] or [_, { Text: "." }]) || !all.HasOnlyPairs || all.Pairs.Any(each => !each.Value.HasOnlyPairs))
        {
            throw new ConfigurationException(file, "write one list of the form [{application, [{key, value}]}].");
        }

        foreach ((string application, ErlangTerm settings) in all.Pairs)
        {
            foreach ((string name, ErlangTerm value) in settings.Pairs)
            {
                AddTerm(KeyOf(application, name), value, file);
            }
        }
    }

    /// <summary>
    /// Reads lines as RabbitMQ does: a <c>#</c> begins a comment anywhere except in single quotes, and double quotes are a part
    /// of the value.
    /// </summary>
    private void ReadLines(string file, string[] lines)
    {
        foreach ((int index, string line) in lines.Index().Where(each => each.Item is not ([] or ['#' or '%', ..])))
        {
            if (KeyAndValue().Match(line) is { Success: true } match)
            {
                string key = match.Groups["key"].Value;
                Set(key, "", $"line {index + 1} of {file}");
                _keys[key] = Reference().Replace(match.Groups["value"].Value, each => Resolve(key, each.Groups[1].Value));
            }
            else if (line.Split(' ', 2, StringSplitOptions.TrimEntries) is ["include", var pattern])
            {
                string[] included = Matching(Path.Combine(Path.GetDirectoryName(file)!, pattern));
                if (included.Length == 0 && !pattern.Contains('*'))
                {
                    throw new ConfigurationException(file, $"line {index + 1} includes a file that does not exist");
                }

                Array.ForEach(included, ReadFile);
            }
            else
            {
                throw new ConfigurationException(file, $"line {index + 1} is neither a comment nor of the form key = value");
            }
        }
    }

    private string Resolve(string key, string variable)
    {
        _takenVariables.Add(variable);
        string? value = _keys.GetValueOrDefault(variable) ?? environment.GetValueOrDefault(variable);
        if (value is null)
        {
            _unsetVariables[key] = variable;
        }

        return value ?? "";
    }

    /// <summary>Reads arguments of the Erlang machine. Those for RabbitMQ have the form <c>-application key value</c>.</summary>
    private void ReadArguments(string variable)
    {
        // Compose keeps the quotes around the whole value of a variable, and the backslashes before inner quotes.
        string text = (TakeVariable(variable) ?? "").Trim().Replace("\\\"", "\"", StringComparison.Ordinal);
        ErlangTerm[] words = ParseTerms(text is ['"' or '\'', '-' or '+', .., '"' or '\''] ? text[1..^1] : text, variable);
        string? application = null;
        for (int i = 0; i < words.Length; i++)
        {
            if (words[i].Text is "-config" or "-conf")
            {
                throw new ConfigurationException(variable, "RaftMQ cannot obey -config; name the file in RABBITMQ_CONFIG_FILE");
            }

            if (words[i].Text is ['-' or '+', ..] flag)
            {
                application = flag.StartsWith("-rabbit", StringComparison.Ordinal) ? flag[1..] : null;
            }
            else if (application is not null && words[i].Text is { } key)
            {
                ErlangTerm value = i + 1 < words.Length ? words[++i] : new("", []);
                bool isQuotedTerm = value.Text is ['[' or '{' or '"', ..] or ['<', '<', ..];
                AddTerm(KeyOf(application, key), isQuotedTerm ? ParseTerms(value.Text!, variable)[0] : value, variable);
            }
        }
    }

    /// <summary>The key in <c>rabbitmq.conf</c> for a setting of the old format.</summary>
    private static string KeyOf(string application, string name)
    {
        string key = application switch
        {
            "rabbit" => name,
            EnabledPlugins.Management or EnabledPlugins.Prometheus or EnabledPlugins.Mqtt or EnabledPlugins.WebMqtt =>
                $"{application["rabbitmq_".Length..]}.{name.Replace("_config", "", StringComparison.Ordinal)}",
            _ => $"{application}.{name}",
        };
        return key.Replace("tcp_listeners", "listeners.tcp", StringComparison.Ordinal)
            .Replace("ssl_listeners", "listeners.ssl", StringComparison.Ordinal);
    }

    /// <summary>The items of a list, each with the last part of its key.</summary>
    private static IEnumerable<(string Part, ErlangTerm Value)> PartsOf(string key, ErlangTerm list) => key switch
    {
        "listeners.tcp" or "listeners.ssl" or "mqtt.listeners.tcp" or "mqtt.listeners.ssl" => list.Items.Select(
            (item, i) => ($"{i + 1}", new ErlangTerm(item.Text ?? string.Join(':', item.Items.Select(each => each.Text)), []))),
        "loopback_users" or "default_user_tags" => list.Items.Select(item => ($"{item.Text}", new ErlangTerm("true", []))),
        "default_permissions" when list.Items.Length == RabbitMqSettings.PermissionKinds.Length =>
            RabbitMqSettings.PermissionKinds.Zip(list.Items),

        // A pair of backends is no key with a value: the first one checks the password, and the second one only the permissions.
        not "auth_backends" when list.HasOnlyPairs =>
            list.Pairs.Select(pair => (pair.Key == "local_path" ? "local.path" : pair.Key, pair.Value)),
        _ => list.Items.Select((item, i) => ($"{i + 1}", item)),
    };

    /// <summary>Stores a value of the old format. A list becomes one key for each item, and replaces an earlier list.</summary>
    private void AddTerm(string key, ErlangTerm value, string place)
    {
        _keys.Remove(key);
        Array.ForEach(Below(key), old => _keys.Remove(old));
        if (value.Items.Length == 0)
        {
            Set(key, value.Text ?? "none", place);
            return;
        }

        if (key.EndsWith(".ip", StringComparison.Ordinal))
        {
            // Erlang writes an address as a tuple. Only that of IPv4 is read, and an empty value is refused.
            Set(key, value.Items.Length == 4 ? string.Join('.', value.Items.Select(item => item.Text)) : "", place);
            return;
        }

        foreach ((string part, ErlangTerm item) in PartsOf(key, value))
        {
            AddTerm($"{key}.{part}", item, place);
        }
    }

    /// <summary>
    /// RabbitMQ's variable replaces the file, even if it is empty. A file in Bitnami's folders replaces that of the image, and
    /// Bitnami's variable adds to it. Beside Bitnami's login, that variable also replaces the file of the image.
    /// </summary>
    private void ReadAllPlugins(string[] files)
    {
        const string Instead = "RABBITMQ_ENABLED_PLUGINS";
        const string More = "RABBITMQ_PLUGINS";
        bool isOfBitnami = TakeVariable(More) is not null && environment.Keys.Any(DefaultValue.IsBitnamiPassword)
            && !environment.ContainsKey(DefaultValue.PasswordVariable) && files.Length > 1;
        string file = files[(isOfBitnami ? 1 : 0)..].LastOrDefault(Path.Exists, "");
        (string Place, EnabledPlugins Plugins)[] lists =
        [
            environment.ContainsKey(Instead) ? (Instead, EnabledPlugins.Parse(TakeVariable(Instead) ?? ""))
                : (file, EnabledPlugins.Read(file)),
            (More, EnabledPlugins.Parse(TakeVariable(More) ?? "")),
        ];
        foreach ((string place, EnabledPlugins plugins) in lists)
        {
            plugins.NotBuiltIn.ToList().ForEach(name => UnusedSettings.CheckPlugin(name, place));
        }

        Plugins = new([.. lists.SelectMany(list => list.Plugins.Names)]);
    }

    /// <summary>Checks <c>rabbitmq-env.conf</c>, a shell script that sets variables, with or without their prefix.</summary>
    private void CheckVariablesIn(string file)
    {
        if (!File.Exists(file))
        {
            return;
        }

        foreach ((int index, string line) in ReadText(file).Split('\n').Index())
        {
            if (Assignment().Match(line) is { Success: true, Groups: var parts })
            {
                string name = VariablePrefix + parts["name"].Value;
                string value = parts["value"].Value.Trim(' ', '"', '\'');
                UnusedSettings.CheckAssignment(name, value, $"line {index + 1} of {file}: {name}");
            }
        }

        warnings.Add($"{file} has no effect");
    }

    [GeneratedRegex(@"^[^#]*?\b(?:RABBITMQ_)?(?<name>\w+)=(?<value>.*)")]
    private static partial Regex Assignment();

    [GeneratedRegex(@"^(?<key>[^\s=#]+)\s*=\s*(?:'(?<value>[^']*)'\s*(?:#.*)?$|(?<value>[^#]*?)\s*(?:#|$))")]
    private static partial Regex KeyAndValue();

    [GeneratedRegex(@"\$\(([^()\s]+)\)")]
    private static partial Regex Reference();
}
