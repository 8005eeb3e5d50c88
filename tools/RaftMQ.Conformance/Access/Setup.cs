using System.IO.Compression;
using System.Text.Json;

namespace RaftMQ.Conformance.Access;

/// <summary>What an operator gives to a container, and the logins that are worth a try.</summary>
internal sealed record Setup(int Seed)
{
    /// <summary>Whether the files of the image are in <c>conf.d</c>. An own folder that is mounted there hides them.</summary>
    public bool KeepsImageConfD { get; init; } = true;

    /// <summary>Whether the <c>enabled_plugins</c> of the image is there, unless an own file replaces it.</summary>
    public bool KeepsImagePlugins { get; init; } = true;

    /// <summary>Whether the folder <c>tls</c> has certificates. RaftMQ then gets it as <c>RAFTMQ_TLS_FOLDER</c>.</summary>
    public bool HasTls { get; init; }

    /// <summary>The texts of the files, by their paths below <c>/etc/rabbitmq</c>.</summary>
    public OrderedDictionary<string, string> Files { get; init; } = [];

    public OrderedDictionary<string, string> Variables { get; init; } = [];

    public List<Login> Logins { get; init; } = [];

    public override string ToString()
    {
        List<string> lines = [];
        lines.Add($"the image's conf.d is {(KeepsImageConfD ? "there" : "hidden")}");
        lines.Add($"the image's enabled_plugins is {(KeepsImagePlugins ? "there" : "hidden")}");
        lines.AddRange(Variables.Select(variable => $"{variable.Key}={variable.Value}"));
        foreach ((string path, string text) in Files)
        {
            lines.Add($"{path}:");
            lines.AddRange(text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => "  " + line));
        }

        return string.Join('\n', lines.Select(line => "    " + line));
    }
}

/// <summary>A name with a password, a name with a trusted certificate and no password, or nothing.</summary>
internal sealed record Login(string? User, string? Password)
{
    public static readonly Login None = new(null, null);

    internal bool IsCertificate => User is not null && Password is null;

    /// <summary>Whether a stranger would try this login.</summary>
    internal bool IsWellKnown => this == None || Password is "guest" or "";

    public override string ToString() => this switch
    {
        { User: null } => "no login",
        { Password: null } => $"certificate of {User}",
        _ => $"{User}:{Password}",
    };
}

/// <summary>What a broker has allowed a client from another address.</summary>
/// <param name="Action">One of the constants of <see cref="Visitor"/>.</param>
internal sealed record Admission(int Port, string Action, Login Login);

/// <summary>What a broker did with a setup.</summary>
/// <param name="Failure">The last line of its output if the broker did not start; otherwise null.</param>
/// <param name="OpenPorts">The ports that accept a connection from another address.</param>
internal sealed record Outcome(string? Failure, int[] OpenPorts, Admission[] Admissions);

/// <summary>A setup, and what RabbitMQ did with it. A file keeps the setup, so it stays valid if the generator changes.</summary>
internal sealed record AccessRecording(Setup Setup, Outcome RabbitMq)
{
    /// <summary>Reads a file with one JSON object on each line, which is compressed with Brotli.</summary>
    public static List<AccessRecording> Load(string path)
    {
        using var reader = new StreamReader(new BrotliStream(File.OpenRead(path), CompressionMode.Decompress));
        string[] lines = reader.ReadToEnd().Split('\n', StringSplitOptions.RemoveEmptyEntries);
        return [.. lines.Select(line => JsonSerializer.Deserialize<AccessRecording>(line)!)];
    }

    /// <summary>Replaces the file in one step, so that a comparison can read it while the recording goes on.</summary>
    public static void Save(string path, IEnumerable<AccessRecording> recordings)
    {
        string unfinished = path + ".new";
        using (var writer = new StreamWriter(new BrotliStream(File.Create(unfinished), CompressionLevel.Optimal)))
        {
            writer.Write(string.Concat(recordings.Select(each => JsonSerializer.Serialize(each) + "\n")));
        }

        File.Move(unfinished, path, overwrite: true);
    }
}
