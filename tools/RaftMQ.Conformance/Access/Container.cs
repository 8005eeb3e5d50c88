using System.Diagnostics;
using System.Text.Json;

namespace RaftMQ.Conformance.Access;

/// <summary>A broker's program, and what its image adds.</summary>
/// <param name="Files">The texts of the files, by their paths below <c>/etc/rabbitmq</c>.</param>
/// <param name="ParallelLogins">RabbitMQ delays some refusals by three seconds, so it gets all logins at once.</param>
internal sealed record Image(
    string[] Command, Dictionary<string, string> Files, Dictionary<string, string> Variables, int ParallelLogins)
{
    /// <summary>An installation of RabbitMQ, with the files of the official image <c>rabbitmq:management</c>.</summary>
    public static Image OfRabbitMq(string folder) => new(
        ["rabbitmq-server"],
        new()
        {
            ["conf.d/10-defaults.conf"] = "loopback_users.guest = false\n",
            ["enabled_plugins"] = "[rabbitmq_management,rabbitmq_prometheus].\n",
        },
        new()
        {
            ["PATH"] = $"{Path.GetFullPath(folder)}/bin:{Path.GetFullPath(folder)}/sbin:/usr/bin:/bin",
            ["RABBITMQ_CONFIG_FILE"] = "/etc/rabbitmq/rabbitmq",
            ["RABBITMQ_CONFIG_FILES"] = "/etc/rabbitmq/conf.d",
            ["RABBITMQ_ADVANCED_CONFIG_FILE"] = "/etc/rabbitmq/advanced.config",
            ["RABBITMQ_ENABLED_PLUGINS_FILE"] = "/etc/rabbitmq/enabled_plugins",
            ["RABBITMQ_LOG_BASE"] = $"{Container.Home}/log",
            ["RABBITMQ_NODENAME"] = "rabbit@localhost",
            ["ERL_EPMD_ADDRESS"] = "127.0.0.1",
            ["ERL_CRASH_DUMP_SECONDS"] = "0",
            ["ERL_FLAGS"] = "+S 1 +SDcpu 1 +SDio 1 +sbwt none +sbwtdcpu none +sbwtdio none +JMsingle true +P 32768 +Q 4096 "
                + "-kernel inet_dist_use_interface {127,0,0,1}",
        },
        ParallelLogins: 1_000);

    /// <param name="folder">Has the image's <c>conf.d</c> and <c>enabled_plugins</c>. Null for those of this build.</param>
    public static Image OfRaftMq(string? folder = null)
    {
        folder ??= Path.Combine(AppContext.BaseDirectory, "image");
        Dictionary<string, string> files = Directory.GetFiles(folder, "*", SearchOption.AllDirectories)
            .Select(file => Path.GetRelativePath(folder, file))
            .Where(path => path == "enabled_plugins" || Path.GetDirectoryName(path) == "conf.d")
            .ToDictionary(path => path, path => File.ReadAllText(Path.Combine(folder, path)));

        // After too many failed logins, a node would refuse a client whom it otherwise admits. That would hide a difference.
        Dictionary<string, string> variables = new()
        {
            ["RAFTMQ_CONTAINER"] = "true",
            ["RAFTMQ_SECURITY_MAX_FAILED_LOGINS"] = "1000",
            ["RAFTMQ_SECURITY_MAX_FAILED_LOGINS_PER_ADDRESS"] = "1000",
            ["RAFTMQ_SECURITY_MAX_FAILED_LOGINS_PER_USER"] = "1000",
        };
        return new([Path.GetFullPath(Brokers.LocalCluster.Program), "serve"], files, variables, ParallelLogins: 4);
    }
}

/// <summary>
/// Runs a broker with a setup, as a container would. The broker gets its own network, its own <c>/etc</c> and its own processes
/// (namespaces(7)), so it reaches nothing, and leaves nothing behind. A second process of this tool is the first process in
/// there. It starts the broker, sends the <see cref="Visitor"/>, and prints the outcome. When it exits, the kernel ends the rest.
/// </summary>
internal static class Container
{
    /// <summary>A broker takes this address for that of another machine.</summary>
    public const string Address = "10.9.9.9";

    public const string Home = "/dev/shm";

    public const string InnerCommand = "inside";

    private const string Folder = "/etc/rabbitmq";

    private const string Preparation = $"""
        ip link set lo up
        ip address add {Address}/32 dev lo
        mount -t tmpfs tmpfs {Home}
        mkdir -p {Home}{Folder}/conf.d
        for name in passwd group nsswitch.conf ld.so.cache alternatives dotnet; do
            [ ! -e /etc/$name ] || cp -R /etc/$name {Home}/etc
        done
        echo "127.0.0.1 localhost $(uname -n)" >{Home}/etc/hosts
        mount --bind {Home}/etc /etc
        exec "$@"
        """;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(10);

    /// <returns>Null if this machine can make a container; otherwise the reason.</returns>
    public static async Task<string?> WhyUnavailableAsync()
    {
        (int code, _, string errors) = await RunInNamespacesAsync(["true"], input: "");
        return code == 0 ? null : $"namespaces need root, or user namespaces, and the program ip: {errors}";
    }

    /// <exception cref="IOException">There is no outcome, for example because a broker has not replied.</exception>
    public static async Task<Outcome> RunAsync(Image image, Setup setup)
    {
        string[] command = [Path.Combine(AppContext.BaseDirectory, "raftmq-conformance"), "access", InnerCommand];
        string job = JsonSerializer.Serialize(new Job(image, setup));
        (int code, string output, string errors) = await RunInNamespacesAsync(command, job);
        return code == 0 ? JsonSerializer.Deserialize<Outcome>(output)!
            : throw new IOException($"setup {setup.Seed} has no outcome with {image.Command[0]}: {errors}");
    }

    /// <summary>The work of the first process in the namespaces.</summary>
    public static async Task RunInsideAsync()
    {
        if (Environment.ProcessId != 1)
        {
            throw new IOException($"only the tool itself may use this command, because it writes to {Folder}");
        }

        (Image image, Setup setup) = (await JsonSerializer.DeserializeAsync<Job>(Console.OpenStandardInput()))!;
        WriteFiles(image, setup);
        Certificates? certificates = setup.HasTls ? Certificates.WriteTo($"{Folder}/tls") : null;
        Outcome outcome = await StartAsync(image, setup).WaitAsync(Patience) is { } failure ? new Outcome(failure, [], [])
            : await new Visitor(certificates).TryAllAsync(setup.Logins, image.ParallelLogins).WaitAsync(Patience);
        Console.WriteLine(JsonSerializer.Serialize(outcome));
    }

    private static async Task<(int Code, string Output, string Errors)> RunInNamespacesAsync(string[] command, string input)
    {
        string[] asRoot = Environment.IsPrivilegedProcess ? [] : ["--map-root-user"];
        string[] arguments =
            [.. asRoot, "--net", "--mount", "--pid", "--mount-proc", "--kill-child", "sh", "-ec", Preparation, "sh", .. command];
        using Process process = Process.Start(new ProcessStartInfo("unshare", arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment = { ["DOTNET_EnableDiagnostics"] = "0" },
        })!;
        Task<string> output = process.StandardOutput.ReadToEndAsync();
        Task<string> errors = process.StandardError.ReadToEndAsync();
        await process.StandardInput.WriteAsync(input);
        process.StandardInput.Close();
        await process.WaitForExitAsync();
        return (process.ExitCode, await output, (await errors).Trim());
    }

    private static void WriteFiles(Image image, Setup setup)
    {
        IEnumerable<KeyValuePair<string, string>> visible =
            image.Files.Where(file => file.Key == "enabled_plugins" ? setup.KeepsImagePlugins : setup.KeepsImageConfD);
        foreach ((string path, string text) in visible.Concat(setup.Files))
        {
            File.WriteAllText(Path.Combine(Folder, path), text);
        }
    }

    /// <returns>Null when the broker is ready. If it has ended instead, the last line of its output.</returns>
    private static async Task<string?> StartAsync(Image image, Setup setup)
    {
        var start = new ProcessStartInfo("sh", ["-c", "exec \"$@\" 2>&1", "sh", .. image.Command])
        {
            RedirectStandardOutput = true,
            WorkingDirectory = Home,
            Environment = { ["HOME"] = Home, ["RABBITMQ_MNESIA_BASE"] = $"{Home}/data" },
        };
        foreach ((string name, string value) in image.Variables.Concat(setup.Variables))
        {
            start.Environment[name] = value;
        }

        if (setup.HasTls)
        {
            start.Environment["RAFTMQ_TLS_FOLDER"] = $"{Folder}/tls";
        }

        StreamReader output = Process.Start(start)!.StandardOutput;
        string last = "";
        while (await output.ReadLineAsync() is { } line)
        {
            // The first words are RaftMQ's. The others are RabbitMQ's, whose log goes to a file.
            if (line.Contains("Server startup complete") || line.Contains(" completed with "))
            {
                _ = output.BaseStream.CopyToAsync(Stream.Null);
                return null;
            }

            last = string.IsNullOrWhiteSpace(line) ? last : line;
        }

        return last;
    }

    private sealed record Job(Image Image, Setup Setup);
}
