namespace RaftMQ.Cli.Secure;

/// <summary><c>raftmq secure</c>: creates certificates. It needs no running node.</summary>
internal static class SecureCommand
{
    /// <summary>
    /// The default validity of a certificate. Apple's systems refuse server certificates that are valid for more than 825 days.
    /// </summary>
    public const int DefaultDays = 730;

    /// <summary>The description of an argument that names a node.</summary>
    public const string NodeHelp =
        "The host names and addresses of a node, separated by commas. The first one becomes the address of the node and the name "
        + "of its folder.";

    private const int MaxHosts = 64;
    private const int MaxHostLength = 253;

    public static Command Build() => new("secure", "Create and renew the certificates and node folders of a cluster.")
    {
        InitCommand.Build(), CertificateCommands.BuildNode(), BuildRemove(), CertificateCommands.BuildClient(),
        AuthorityCommand.Build(),
    };

    public static Option<string> Secrets() => new("--secrets")
    {
        Description = "The folder with the certificate authority and all certificates.",
        HelpName = "DIR",
        DefaultValueFactory = _ => "secrets",
    };

    public static Option<int> Days() => SharedOptions.Duration(
        "--days", "How long a certificate is valid. A plain number means days.", Quantity.DayMs,
        (1, CertificateAuthority.ValidDays), DefaultDays);

    /// <summary>Reads an argument that names a node.</summary>
    /// <exception cref="CommandFailedException">The argument is invalid.</exception>
    public static string[] HostsOf(string node)
    {
        string[] hosts = node.ToLowerInvariant().Split(',');
        string? problem = hosts switch
        {
            { Length: > MaxHosts } => $"a node has at most {MaxHosts} names; use a wildcard, such as *.example.com",
            _ when Array.Find(hosts, host => !IsHost(host)) is { } wrong =>
                $"\"{wrong}\" is not a host name or IP address; write a node as mq1.example.com,10.0.0.11, without a port",
            [SecretsFolder.Authority or SecretsFolder.Clients, ..] =>
                $"the first host name becomes the name of the node's folder, but the folder \"{hosts[0]}\" has another purpose; "
                + "put another host name of the node first",
            _ => null,
        };
        return problem is null ? hosts : throw new CommandFailedException(ExitCode.Configuration, problem);
    }

    /// <summary>Runs the work of a command under the lock of the folder, and turns its errors into one line.</summary>
    public static async Task<int> RunAsync(string secrets, Action work)
    {
        try
        {
            using IDisposable? locked = await new SecretsFolder(secrets).LockAsync();
            work();
            return ExitCode.Ok.Value;
        }
        catch (TlsFolderException problem)
        {
            throw new CommandFailedException(ExitCode.Configuration, $"{secrets}: {problem.Message}");
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new CommandFailedException(
                failure is IOException ? ExitCode.DiskFailed : ExitCode.Configuration,
                $"{secrets} cannot be written: {failure.Message.TrimEnd('.')}; correct that, or name another folder (--secrets)");
        }
    }

    private static CommandWithExample BuildRemove()
    {
        Option<string> secrets = Secrets();
        var node = new Argument<string>("NODE")
        {
            Description = "The first host name of the node, which is also the name of its folder.",
        };
        var command = new CommandWithExample(
            "remove", "Move the folder of a node aside, and remove the node from the other nodes' files. "
            + "The running cluster does not change.",
            "raftmq secure remove 10.0.0.13") { node, secrets };
        command.SetAction(arguments => RunAsync(arguments.GetRequiredValue(secrets), () =>
        {
            var folder = new SecretsFolder(arguments.GetRequiredValue(secrets));
            string host = HostsOf(arguments.GetRequiredValue(node)) is [var only] ? only
                : throw new CommandFailedException(ExitCode.Configuration, "name one node, and give only its first host name");
            string kept = ClusterFiles.Remove(folder, host);
            CommandConsole.Out.WriteLine($"{host} is removed from {folder.Root}; the running cluster is not changed; "
                + "to remove the node there, use raftmq cluster remove");
            CommandConsole.Out.WriteLine($"to undo this: mv {kept} {folder.NodeFolder(host)} && raftmq secure node {host}");
        }));
        return command;
    }

    // An IP address must be in its usual form. IPAddress.TryParse alone also reads "1" as 0.0.0.1, and "[::1]:80" as ::1.
    private static bool IsHost(string host) =>
        IPAddress.TryParse(host, out IPAddress? address) ? address.ToString() == host || (host.Contains(':') && host[0] != '[')
        : host.Length <= MaxHostLength && (host.StartsWith("*.", StringComparison.Ordinal) ? host[2..] : host).Split('.').All(
            label => label.Length is > 0 and < 64 && label[0] != '-' && label[^1] != '-'
                && label.All(each => char.IsAsciiLetterOrDigit(each) || each is '-' or '_'));
}
