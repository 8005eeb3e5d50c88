namespace RaftMQ.Cli.Secure;

/// <summary><c>raftmq secure node</c> and <c>raftmq secure client</c>: create or renew one certificate.</summary>
internal static class CertificateCommands
{
    /// <summary>The maximum length of a certificate's common name (RFC 5280, appendix A).</summary>
    private const int MaxNameLength = 64;

    public static Command BuildNode()
    {
        var role = new Option<string>("--role")
        {
            Description = "Whether the node is a voter or a standby. The node.json of the other nodes does not list a standby. "
                + "[default: as before, or voter for a new node]",
        }.AcceptOnlyFromAmong(ClusterMember.Voter, OverviewNode.StandbyRole);
        return Build(
            new CommandWithExample(
                "node", "Create the folder of a new node, or renew the certificate of a node. "
                + "A renewed certificate keeps its host names.",
                "raftmq secure node mq4.example.com,10.0.0.14") { role },
            new Argument<string>("NODE") { Description = SecureCommand.NodeHelp },
            (secrets, node, days, arguments) => IssueNode(secrets, node, days, arguments.GetValue(role)));
    }

    public static Command BuildClient() => Build(
        new CommandWithExample(
            "client", "Create or renew a certificate with which a user logs in.", "raftmq secure client shop"),
        new Argument<string>("NAME") { Description = "The name of the user." },
        (secrets, user, days, _) => IssueClient(secrets, user, days));

    private static Command Build(Command command, Argument<string> name, Action<SecretsFolder, string, int, ParseResult> issue)
    {
        Option<string> secrets = SecureCommand.Secrets();
        Option<int> days = SecureCommand.Days();
        command.Add(name);
        command.Add(secrets);
        command.Add(days);
        command.SetAction(arguments => SecureCommand.RunAsync(arguments.GetRequiredValue(secrets), () => issue(
            new SecretsFolder(arguments.GetRequiredValue(secrets)),
            arguments.GetRequiredValue(name),
            arguments.GetValue(days),
            arguments)));
        return command;
    }

    private static void IssueNode(SecretsFolder secrets, string node, int days, string? role)
    {
        string[] hosts = SecureCommand.HostsOf(node);
        string folder = secrets.NodeFolder(hosts[0]);
        CertificateAuthority authority = ValidAuthorityOf(secrets);
        IEnumerable<string> earlier = SecretsFolder.CertificateIn(folder) is { } old ? CertificateAuthority.HostsOf(old) : [];
        X509Certificate2 certificate = authority.IssueNode(hosts.Concat(earlier), days);
        MemberAddresses? added = ClusterFiles.Add(secrets, hosts[0]);
        SecretsFolder.WriteCertificate(folder, certificate, authority);
        bool isStandby = role == OverviewNode.StandbyRole;
        ClusterFiles.Update(secrets, role is null && added is null ? null : (hosts[0], isStandby));
        CommandConsole.Out.WriteLine(
            $"{folder}: {ValidUntil(certificate)} for {string.Join(", ", CertificateAuthority.HostsOf(certificate))}; "
            + (added is null ? "copy its files to the node, which needs no restart"
                : $"install it on the new machine, then: raftmq cluster add {added.Id} --client {added.Client} "
                    + $"--peer {added.Peer} "
                    + (isStandby ? "--standby"
                        : "(if it replaces the node with the id OLD, "
                            + $"use `replace OLD {added.Id}` instead of `add {added.Id}`)")));
    }

    private static void IssueClient(SecretsFolder secrets, string user, int days)
    {
        bool isName = user.Length <= MaxNameLength && char.IsAsciiLetterOrDigit(user[0])
            && user.All(each => char.IsAsciiLetterOrDigit(each) || each is '.' or '_' or '-' or '@');
        if (!isName || user.Equals(CertificateLogin.NodeName, StringComparison.OrdinalIgnoreCase))
        {
            throw new CommandFailedException(
                ExitCode.Configuration,
                isName ? $"{CertificateLogin.NodeName} is reserved for the certificates of nodes; name a user, "
                    + "or use `raftmq secure node`"
                : $"NAME may have at most {MaxNameLength} letters, digits and . _ - @, and must begin with a letter or digit");
        }

        CertificateAuthority authority = ValidAuthorityOf(secrets);
        X509Certificate2 certificate = authority.IssueClient(user, days);
        SecretsFolder.WriteCertificate(secrets.ClientFolder(user), certificate, authority);
        CommandConsole.Out.WriteLine(
            $"{secrets.ClientFolder(user)}: {ValidUntil(certificate)}; it logs in as the user {user}, who must exist");
    }

    private static CertificateAuthority ValidAuthorityOf(SecretsFolder secrets)
    {
        CertificateAuthority authority = secrets.ReadAuthority();
        return authority.Signer.NotAfter > TimeProvider.System.GetUtcNow() ? authority
            : throw new TlsFolderException("the authority has expired; create a new one with `raftmq secure authority add`");
    }

    private static string ValidUntil(X509Certificate2 certificate) =>
        $"valid until {certificate.NotAfter.ToUniversalTime():yyyy-MM-dd}";
}
