using System.Net;
using System.Security.Cryptography;

namespace RaftMQ.Bench.Clusters;

/// <summary>
/// Starts the programs of an installed RabbitMQ. The programs listen on loopback only. They have their own port mapper (epmd) and
/// Erlang cookie, so they never connect to another RabbitMQ on this machine.
/// </summary>
/// <param name="server">The path of rabbitmq-server.</param>
/// <param name="home">The home folder of the programs.</param>
/// <param name="mapperPort">The port for epmd.</param>
/// <param name="peerHost">Where the nodes listen for each other.</param>
/// <param name="erlangFlags">Further arguments for each Erlang VM.</param>
internal sealed class RabbitMqPrograms(string server, string home, int mapperPort, IPAddress peerHost, string erlangFlags)
{
    private readonly string[] _folders =
        [Path.GetDirectoryName(Path.GetFullPath(server))!, .. (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':')];

    private readonly string _cookie = CreateCookie(home);

    /// <summary>Starts a program from the folder of rabbitmq-server or from the PATH.</summary>
    public ChildProcess Start(string name, string[] arguments, Dictionary<string, string>? variables = null)
    {
        string program = _folders.Select(folder => Path.Combine(folder, name)).FirstOrDefault(File.Exists)
            ?? throw new BenchFailedException($"{name} was not found; add the programs of Erlang and RabbitMQ to the PATH");
        var environment = new Dictionary<string, string>(variables ?? [])
        {
            ["PATH"] = string.Join(':', _folders),
            ["HOME"] = home,
            ["ERL_EPMD_ADDRESS"] = "127.0.0.1",
            ["ERL_EPMD_PORT"] = $"{mapperPort}",
            ["ERL_AFLAGS"] = $"-start_epmd false -kernel inet_dist_use_interface {{{peerHost.ToString().Replace('.', ',')}}}",
            ["RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS"] = erlangFlags,
            ["RABBITMQ_CTL_ERL_ARGS"] = erlangFlags,
            ["ERL_CRASH_DUMP_SECONDS"] = "0",
            ["RABBITMQ_ERLANG_COOKIE"] = _cookie,
            ["RABBITMQ_CONF_ENV_FILE"] = Path.Combine(home, "rabbitmq-env.conf"),
        };
        return ChildProcess.Start(program, arguments, environment);
    }

    /// <summary>Starts a node that keeps all its files in <paramref name="folder"/>.</summary>
    public ChildProcess StartNode(
        string name, string folder, int distributionPort, IReadOnlyDictionary<string, string> variables) =>
        Start(Path.GetFileName(server), ["-noinput", "+B", "i"], new(variables)
        {
            // With this variable, the start script replaces itself with the Erlang VM, so the process id stays the same. In this
            // mode the script omits its usual VM arguments, so the command line has them.
            ["RABBITMQ_ALLOW_INPUT"] = "true",
            ["RABBITMQ_NODENAME"] = name,
            ["RABBITMQ_DIST_PORT"] = $"{distributionPort}",
            ["RABBITMQ_CONFIG_FILE"] = Path.Combine(folder, "rabbitmq.conf"),
            ["RABBITMQ_CONFIG_FILES"] = Path.Combine(folder, "conf.d"),
            ["RABBITMQ_ADVANCED_CONFIG_FILE"] = Path.Combine(folder, "advanced.config"),
            ["RABBITMQ_ENABLED_PLUGINS_FILE"] = Path.Combine(folder, "enabled_plugins"),
            ["RABBITMQ_MNESIA_BASE"] = Path.Combine(folder, "data"),
            ["RABBITMQ_LOG_BASE"] = Path.Combine(folder, "log"),
        });

    /// <summary>Without this file, nodes that start together all create it, and one may find it readable by others.</summary>
    private static string CreateCookie(string home)
    {
        (string path, string cookie) = (Path.Combine(home, ".erlang.cookie"), RandomNumberGenerator.GetHexString(32));
        File.WriteAllText(path, cookie);
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(path, UnixFileMode.UserRead);
        }

        return cookie;
    }
}
