using RaftMQ.Storage.Identity;

namespace RaftMQ.Server.Configuration;

/// <summary>The definitions that a node imports at its start.</summary>
internal sealed record StartDefinitions
{
    public const string PathKey = "definitions.path";
    public const string SkipKey = "definitions.skipUnsupported";

    private const int MaxFileCharacters = 128 * 1024 * 1024;
    private const string Extension = ".json";

    /// <summary>A file, a folder or <see cref="Settings.Off"/>; null if no setting names one.</summary>
    public string? Location { get; init; }

    /// <summary>Whether items that RaftMQ does not support are left out. Otherwise they end the start.</summary>
    public bool SkipsUnsupported { get; init; }

    /// <summary>Whether each start also imports the definitions that have not changed in the files.</summary>
    public bool ImportsAll { get; init; }

    /// <summary>Whether nobody has asked for the file, which only lies in RabbitMQ's former default place.</summary>
    public bool IsOnlyForNewCluster { get; init; }

    /// <summary>Whether no client can have changed the cluster. Then every problem is a mistake in the files.</summary>
    public bool IsClusterNew { get; init; }

    /// <summary>The files in the order of their import; set by <see cref="Find"/>.</summary>
    public IReadOnlyList<string> Files { get; private init; } = [];

    /// <summary>
    /// Whether a file has users, or a file is missing that may have some; set by <see cref="Find"/>. A container creates no guest
    /// then, because that guest would stay after the mount was corrected.
    /// </summary>
    public bool MayNameUsers { get; private init; }

    /// <summary>Whether the guest is the only user in the files; set by <see cref="Find"/>.</summary>
    public bool NamesOnlyGuest { get; private init; }

    /// <exception cref="CommandFailedException">The file cannot be read.</exception>
    public static byte[] Read(string file)
    {
        try
        {
            return Encoding.UTF8.GetBytes(TextFile.Read(file, MaxFileCharacters));
        }
        catch (TextFileException unreadable)
        {
            throw Unreadable(unreadable.Message);
        }
    }

    /// <summary>Finds the files at <see cref="Location"/>.</summary>
    /// <exception cref="CommandFailedException">The location is missing or cannot be read.</exception>
    public StartDefinitions Find(ICollection<string> warnings)
    {
        if (Location is null or Settings.Off)
        {
            return this;
        }

        string path = Path.GetFullPath(Location);
        string[] files = Directory.Exists(path) ? FilesIn(path, warnings) : [path];
        bool isMissing = files.Length == 0 && Path.HasExtension(path) && !path.EndsWith(".d", StringComparison.Ordinal);
        if (files.Length == 0)
        {
            warnings.Add(
                $"no definitions are imported, because {path} is a folder without {Extension} files"
                + (isMissing ? "; Docker creates such a folder if the mounted file is missing on the host" : ""));
        }

        string?[] users = [.. files.SelectMany(file => UsersIn(Read(file))).Distinct()];
        return this with { Files = files, MayNameUsers = isMissing || users.Length > 0, NamesOnlyGuest = users is [User.Guest] };
    }

    /// <summary>RabbitMQ loads no file that no key names. So it would refuse the users that a new cluster got from one.</summary>
    /// <exception cref="ConfigurationException">Nobody has asked for the file, and it would create users.</exception>
    public void RequireNamedIfItAddsUsers(string dataFolder)
    {
        if (IsOnlyForNewCluster && MayNameUsers && !File.Exists(Path.Combine(dataFolder, IdentityFile.Name)))
        {
            throw new ConfigurationException(
                Location!, $"this file has users, but no setting names it; set {Setting.VariableOf(PathKey)} to its path, or to "
                + $"\"{Settings.Off}\" to ignore it");
        }
    }

    private static string[] FilesIn(string folder, ICollection<string> warnings)
    {
        try
        {
            ILookup<bool, string> byIsJson = Directory.GetFiles(folder).Where(file => !Path.GetFileName(file).StartsWith('.'))
                .Order(StringComparer.Ordinal).ToLookup(file => file.EndsWith(Extension, StringComparison.OrdinalIgnoreCase));
            if (byIsJson[false].Any())
            {
                string names = string.Join(", ", byIsJson[false].Select(Path.GetFileName));
                warnings.Add($"these files in {folder} are not imported, because their names do not end in {Extension}: {names}");
            }

            return [.. byIsJson[true]];
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw Unreadable(failure.Message.TrimEnd('.'));
        }
    }

    /// <returns>The names of the users, with null for a name that cannot be read.</returns>
    private static string?[] UsersIn(ReadOnlySpan<byte> json)
    {
        var reader = new Utf8JsonReader(
            json, new JsonReaderOptions { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true });
        List<string?> names = [];
        try
        {
            while (reader.Read())
            {
                if (reader is { TokenType: JsonTokenType.PropertyName, CurrentDepth: 1 } && reader.ValueTextEquals("users"u8)
                    && reader.Read() && reader.TokenType == JsonTokenType.StartArray)
                {
                    names.AddRange(JsonElement.ParseValue(ref reader).EnumerateArray()
                        .Select(user => user.TryGetProperty("name", out JsonElement name) ? name.GetString() : null));
                }
            }

            return [.. names];
        }
        catch (Exception damaged) when (damaged is JsonException or InvalidOperationException)
        {
            // The import refuses this file and explains why. The corrected file may have users.
            return [null];
        }
    }

    private static CommandFailedException Unreadable(string why) => new(
        ExitCode.Configuration,
        $"the definitions cannot be read: {why}; set {Setting.VariableOf(PathKey)} to another path, or to \"{Settings.Off}\" to "
        + "import nothing");
}
