namespace RaftMQ.Cli.Secure;

/// <summary>
/// <c>raftmq secure init</c>: creates an authority, the folders of the nodes, and the logins of the first administrator.
/// The folder gets its name only when it is complete.
/// </summary>
internal static class InitCommand
{
    private const int MaxNodes = 100;

    public static Command Build()
    {
        var nodes = new Argument<string[]>("NODE")
        {
            Description = SecureCommand.NodeHelp,
            Arity = new ArgumentArity(1, MaxNodes),
        };
        Option<string> secrets = SecureCommand.Secrets();
        Option<int> days = SecureCommand.Days();
        Option<bool> json = SharedOptions.Json();
        var passwordFile = new Option<string>("--password-file")
        {
            Description = "Write the password of admin to this new file, and do not show it. Required without a terminal.",
            HelpName = "FILE",
        };
        var command = new CommandWithExample(
            "init", "Create a certificate authority (CA), a folder for each node, and the password and certificate of admin.",
            "raftmq secure init mq1.example.com,10.0.0.11 mq2.example.com,10.0.0.12 mq3.example.com,10.0.0.13")
        {
            nodes, secrets, days, passwordFile, json,
        };
        command.SetAction(arguments =>
        {
            string path = Path.TrimEndingDirectorySeparator(arguments.GetRequiredValue(secrets));
            string[][] hosts = [.. arguments.GetRequiredValue(nodes).Select(SecureCommand.HostsOf)];
            string? file = arguments.GetValue(passwordFile);
            Validate(path, hosts, file);
            return SecureCommand.RunAsync(path, () =>
            {
                string password = Create(path, hosts, arguments.GetValue(days));
                if (file is not null)
                {
                    WritePassword(file, password, path);
                }

                Print(new SecretsFolder(path), hosts, password, file, arguments.GetValue(json));
            });
        });
        return command;
    }

    private static void Validate(string path, string[][] nodes, string? passwordFile)
    {
        var secrets = new SecretsFolder(path);
        string? twice = nodes.GroupBy(hosts => secrets.NodeFolder(hosts[0])).FirstOrDefault(same => same.Count() > 1)?.First()[0];
        string? problem = passwordFile switch
        {
            _ when Path.Exists(path) =>
                $"{path} exists, and its keys are never replaced; add a node with `raftmq secure node`, or use --secrets DIR",
            _ when twice is not null =>
                $"two nodes have {twice} as their first host name; give each node a different one, for example node1 node2 node3",
            null when CommandConsole.IsOutputRedirected =>
                "the password of admin is shown only on a terminal, and the output is redirected; use --password-file FILE",
            { } file when Path.Exists(file) => $"{file} exists, and is never replaced; name a new file with --password-file",
            _ => null,
        };
        if (problem is not null)
        {
            throw new CommandFailedException(ExitCode.Configuration, problem);
        }
    }

    private static string Create(string path, string[][] nodes, int days)
    {
        string unfinished = $"{path}.{RandomNumberGenerator.GetHexString(8, lowercase: true)}.part";
        var secrets = new SecretsFolder(unfinished);
        string password = GeneratedPassword.Create();
        string hash = PasswordHash.Of(password, HashCost.Fast);
        var authority = CertificateAuthority.Create([]);
        try
        {
            // Create the lock file now. Otherwise root would own it if the next command ran with sudo.
            SecretFiles.Write(unfinished, (SecretsFolder.LockFile, ""));
            secrets.WriteAuthority(authority);
            foreach (string[] hosts in nodes)
            {
                SecretsFolder.WriteCertificate(secrets.NodeFolder(hosts[0]), authority.IssueNode(hosts, days), authority);
                SecretFiles.Write(secrets.NodeFolder(hosts[0]), (TlsFiles.AdminHashFile, hash + "\n"));
            }

            SecretsFolder.WriteCertificate(
                secrets.ClientFolder(ClusterFiles.Admin), authority.IssueClient(ClusterFiles.Admin, days), authority);
            string[] addresses = [.. nodes.Select(hosts => hosts[0])];
            if (ClusterFiles.CanConfigure(addresses))
            {
                ClusterFiles.Create(secrets, new SecretsFolder(path), addresses);
            }

            Directory.Move(unfinished, path);
            return password;
        }
        finally
        {
            if (Directory.Exists(unfinished))
            {
                Directory.Delete(unfinished, recursive: true);
            }
        }
    }

    /// <summary>
    /// Writes the administrator's password to a file, which may be inside the new folder. If the write fails, the new folder is
    /// deleted, because the folder is useless without the password.
    /// </summary>
    private static void WritePassword(string file, string password, string newFolder)
    {
        try
        {
            SecretFiles.WriteNew(file, password + "\n");
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or ArgumentException)
        {
            Directory.Delete(newFolder, recursive: true);
            throw new CommandFailedException(
                ExitCode.Configuration,
                $"{file} cannot be written: {failure.Message.TrimEnd('.')}; name another file with --password-file");
        }
    }

    private static void Print(SecretsFolder secrets, string[][] nodes, string password, string? passwordFile, bool isJson)
    {
        string[] folders = [.. nodes.Select(hosts => secrets.NodeFolder(hosts[0]))];
        string authority = Path.Combine(secrets.AuthorityFolder, TlsFiles.AuthoritiesFile);
        string variables = Path.Combine(secrets.Root, ClusterFiles.AdminVariables);
        (string start, string login) = File.Exists(variables)
            ? ("sudo raftmq install --move DIR (in a container, mount it instead)", $". {variables}")
            : ($"raftmq serve --config FILE --tls-folder DIR (there is no {NodeFile.Name}: {ClusterFiles.Requirement})",
                $"--certificate {secrets.ClientFolder(ClusterFiles.Admin)}");
        var json = new JsonObject
        {
            ["user"] = ClusterFiles.Admin,
            [passwordFile is null ? "password" : "passwordFile"] = passwordFile ?? password,
            ["authority"] = authority,
            ["nodes"] = new JsonArray([.. folders.Select(folder => JsonValue.Create(folder))]),
        };
        CommandConsole.Out.WriteLine(isJson ? json.ToJsonString() : $"""
            The password of the user admin is {(passwordFile is null ? $"shown only now: {password}" : $"in {passwordFile}")}

            1. Copy each of these folders to its node: {string.Join(", ", folders)}
            2. Start each node with its folder: {start}
            3. Let your commands log in as admin: {login}
            4. Give {authority} to the clients. They connect with https:// and amqps://.
            5. Keep {secrets.Root} in a safe place, not on a node. You need it to add nodes and to renew certificates.
            """);
    }
}
