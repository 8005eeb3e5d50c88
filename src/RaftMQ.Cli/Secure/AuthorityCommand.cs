namespace RaftMQ.Cli.Secure;

/// <summary>
/// <c>raftmq secure authority</c>: replaces the certificate authority while the cluster runs. First all nodes and users trust
/// both authorities, then they get new certificates, then they stop trusting the old authority.
/// </summary>
internal static class AuthorityCommand
{
    public static Command Build() => new("authority", "Replace the certificate authority (CA) while the cluster runs.")
    {
        Step("add", "Create a new authority. It signs all new certificates, and the old authority stays trusted.", Add),
        Step("remove-old", "Trust only the new authority. All certificates must have been renewed.", RemoveOld),
    };

    private static CommandWithExample Step(string name, string description, Action<SecretsFolder> work)
    {
        Option<string> secrets = SecureCommand.Secrets();
        var command = new CommandWithExample(name, description, $"raftmq secure authority {name}") { secrets };
        command.SetAction(arguments => SecureCommand.RunAsync(
            arguments.GetRequiredValue(secrets), () => work(new SecretsFolder(arguments.GetRequiredValue(secrets)))));
        return command;
    }

    private static void Add(SecretsFolder secrets)
    {
        CertificateAuthority old = secrets.ReadAuthority();
        if (old.Trusted.Count > 1)
        {
            throw new TlsFolderException(
                "a change of the authority is in progress; finish it with `raftmq secure authority remove-old`");
        }

        secrets.WriteAuthority(CertificateAuthority.Create(old.Trusted));
        CommandConsole.Out.WriteLine("""
            Each ca.crt now holds the new and the old authority.

            1. Copy ca.crt to all nodes and clients. Wait until every node has logged its new certificates.
            2. Renew and copy each certificate: raftmq secure node NODE, raftmq secure client NAME
            3. Run: raftmq secure authority remove-old
            """);
    }

    private static void RemoveOld(SecretsFolder secrets)
    {
        CertificateAuthority authority = secrets.ReadAuthority();
        string[] old =
            [.. secrets.TlsFolders.Where(folder => SecretsFolder.CertificateIn(folder)?.Issuer != authority.Signer.Subject)];
        if (old.Length > 0)
        {
            throw new TlsFolderException(
                $"the old authority has signed {string.Join(", ", old)}; renew each with `raftmq secure node` or "
                + "`raftmq secure client`, or delete its folder");
        }

        secrets.WriteAuthority(authority with { Trusted = [authority.Signer] });
        CommandConsole.Out.WriteLine("Each ca.crt now holds only the new authority. Copy ca.crt to all nodes and clients.");
    }
}
