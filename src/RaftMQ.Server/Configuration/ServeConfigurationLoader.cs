namespace RaftMQ.Server.Configuration;

internal sealed record LoadedConfiguration(ServeConfiguration Configuration, IReadOnlyList<string> Warnings)
{
    /// <summary>The folder on a container's volume to which the data folder must move before the start; null for none.</summary>
    public string? DataMovesTo { get; init; }
}

/// <summary>Reads the configuration file of <c>raftmq serve</c> and the environment variables, and checks the result.</summary>
internal static class ServeConfigurationLoader
{
    // People write this file, so comments and trailing commas are allowed.
    private static readonly JsonDocumentOptions Format =
        new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true, MaxDepth = 8 };

    private static readonly string[] TopKeys =
        [.. Settings.All.Select(setting => setting.Key.Split('.')[0]).Distinct()];

    /// <summary>Reads and checks a configuration.</summary>
    /// <param name="path">The file; null for none.</param>
    /// <param name="join">The value of <c>join</c> on the command line, which overrides the file and the environment.</param>
    /// <param name="tlsFolder">The value of <c>tls.folder</c> on the command line, which also overrides both.</param>
    /// <param name="root">The root of a container's file system. Only tests change it.</param>
    /// <exception cref="ConfigurationException">
    /// The configuration is invalid. The message is one line and names the file or the variable.
    /// </exception>
    /// <exception cref="CommandFailedException">The definitions cannot be read, or a container has RabbitMQ's data.</exception>
    public static LoadedConfiguration Load(
        string? path, IReadOnlyDictionary<string, string> environment, string? join = null, string? tlsFolder = null,
        string root = "/")
    {
        ServeConfiguration configuration = path is null ? new() : ConfigurationJson.InFile(path, () => FromFile(path));
        bool fileListsMembers = configuration.Members.Count > 0;
        configuration = EnvironmentOverrides.Apply(configuration, environment, out IReadOnlyList<string> unknown);
        configuration = join is null ? configuration : configuration with { Join = UrlOf(join) };
        configuration = configuration with { TlsFolder = tlsFolder ?? configuration.TlsFolder };

        List<string> warnings = [.. unknown];
        var keys = new RabbitMqKeys(environment, warnings);
        var rabbitMq = new RabbitMqSettings(keys, warnings);
        string containerFolder = "";
        string? dataMovesTo = null;
        if (configuration.IsContainer)
        {
            (containerFolder, dataMovesTo) = new RabbitMqData(keys, root).FindFolder(configuration.DataFolder);
            configuration = rabbitMq.ApplyFiles(configuration, root, containerFolder);
        }

        configuration = rabbitMq.ApplyFirstUser(configuration with { Definitions = configuration.Definitions.Find(warnings) });
        UnusedSettings.Check(keys, warnings);
        configuration = ServeDefaults.Complete(configuration, fileListsMembers, containerFolder);
        configuration.Definitions.RequireNamedIfItAddsUsers(configuration.DataFolder);
        if (configuration.Access is { Policy.Guest: Reach.Nowhere, FirstUser.Name: User.Guest })
        {
            warnings.Add("the first user is guest, who cannot log in while security.guest is off; choose another name");
        }

        return ConfigurationJson.InFile(path, () =>
        {
            ConfigurationRules.Check(configuration);
            return new LoadedConfiguration(configuration, warnings) { DataMovesTo = dataMovesTo };
        });
    }

    private static ServeConfiguration FromFile(string path)
    {
        ServeConfiguration configuration = FromObject(ConfigurationJson.Parse(TextFile.Read(path), Format));
        return configuration with
        {
            DataFolder = RelativeTo(path, configuration.DataFolder),
            TlsFolder = configuration.TlsFolder is { } own ? RelativeTo(path, own) : null,
            TlsPublicFolder = configuration.TlsPublicFolder is { } other ? RelativeTo(path, other) : null,
            Definitions = configuration.Definitions.Location is { } location and not Settings.Off
                ? configuration.Definitions with { Location = RelativeTo(path, location) }
                : configuration.Definitions,
        };
    }

    private static Uri UrlOf(string join)
    {
        try
        {
            return Settings.Url(join);
        }
        catch (FormatException wrong)
        {
            throw new ConfigurationException("--join", wrong.Message);
        }
    }

    private static ServeConfiguration FromObject(JsonElement root)
    {
        if (root.ValueKind != JsonValueKind.Object)
        {
            throw new ConfigurationException("", $"{JsonKind.Describe(root)} instead of an object: {{ \"nodeId\": 1, … }}");
        }

        ConfigurationKeys.Check(root, "", TopKeys);
        var configuration = new ServeConfiguration();
        foreach (JsonProperty property in root.EnumerateObject())
        {
            configuration = Set(configuration, property.Name, property.Value);
        }

        return configuration;
    }

    private static ServeConfiguration Set(ServeConfiguration configuration, string key, JsonElement value)
    {
        if (Settings.Find(key) is { } setting)
        {
            try
            {
                return setting.Set(configuration, value);
            }
            catch (FormatException wrong)
            {
                throw new ConfigurationException(key, wrong.Message);
            }
        }

        if (value.ValueKind != JsonValueKind.Object)
        {
            throw new ConfigurationException(key, $"{JsonKind.Describe(value)} instead of an object");
        }

        string prefix = key + ".";
        IEnumerable<Setting> group = Settings.All.Where(each => each.Key.StartsWith(prefix, StringComparison.Ordinal));
        string[] known = [.. group.Select(each => each.Key[prefix.Length..])];
        ConfigurationKeys.Check(value, key, known);
        return value.EnumerateObject()
            .Aggregate(configuration, (sofar, property) => Set(sofar, prefix + property.Name, property.Value));
    }

    // A relative path in the file is relative to the folder of the configuration file.
    private static string RelativeTo(string path, string folder) =>
        folder.Length == 0 ? folder : Path.GetFullPath(folder, Path.GetDirectoryName(Path.GetFullPath(path))!);
}
