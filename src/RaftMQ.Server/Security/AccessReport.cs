namespace RaftMQ.Server.Security;

/// <summary>
/// Says who can get in: for each port, from where, and with which well-known or missing credentials. The start logs these lines,
/// and <c>serve --check</c> prints them. They follow from the settings alone, and ask the <see cref="AccessPolicy"/> that the
/// logins obey.
/// </summary>
internal static class AccessReport
{
    /// <summary>One line for each group of ports that admit the same clients.</summary>
    public static IEnumerable<string> Of(NodePlan plan)
    {
        bool hasTls = plan.Listeners[0].UsesTls;
        IPEndPoint peers = plan.Peers.Listen ?? plan.Clients;
        IEnumerable<(string Port, Reach Reach, string Who)> ports = plan.Listeners
            .Select(port => ($"{port.Address.Port} ({NameOf(port)})", ReachOf(port.Address), WhoGetsIn(plan, port)))
            .Append(($"{peers.Port} (nodes)", ReachOf(peers), hasTls ? "nodes with their certificate" : "anybody, as a node"));
        return
            from port in ports
            group port.Port by (port.Reach, port.Who) into same
            let addresses = same.Key.Reach == Reach.Anywhere ? "other machines" : "this machine only"
            select $"access to {string.Join(", ", same)} from {addresses}: {same.Key.Who}";
    }

    private static string NameOf(Listener port) => port.Kind == ListenerKind.Metrics ? "metrics" : port.Scheme;

    private static Reach ReachOf(IPEndPoint port) => IPAddress.IsLoopback(port.Address) ? Reach.ThisMachine : Reach.Anywhere;

    private static string WhoGetsIn(NodePlan plan, Listener port)
    {
        if (port.Kind == ListenerKind.Metrics)
        {
            return "anybody, without a login";
        }

        AccessPolicy policy = plan.Access.Policy;
        bool hasCertificates = port.UsesTls && plan.CertificateLogins.Contains(port.Kind.Protocol);
        List<string> who = [hasCertificates ? "users with their secret or certificate" : "users with their secret"];
        Add(GuestOf(plan), User.Guest);
        if (plan.Access.FirstUser is { Name: not User.Guest, Password: User.Guest } first)
        {
            Add($"{first.Name}:guest", first.Name);
        }

        if (port.Kind.Protocol.ServesDevices && policy.AnonymousDevice is { UserName: var device })
        {
            Add($"anybody without credentials as {device}", device);
        }
        else
        {
            string condition = policy.HasBuiltInGuest ? "" : " if its password is guest";
            Add($"anybody without credentials as guest{condition}", user: null);
        }

        foreach (string user in ReachOf(port.Address) == Reach.Anywhere ? policy.LoopbackUsers.Except([User.Guest]) : [])
        {
            Add(user, user);
        }

        return string.Join("; ", who);

        void Add(string client, string? user)
        {
            Reach reach = policy.ReachOf(user);
            if (reach == Reach.Nowhere)
            {
                return;
            }

            who.Add((reach, ReachOf(port.Address)) switch
            {
                (Reach.ThisMachine, Reach.Anywhere) => $"{client} only from this machine",
                (Reach.Anywhere, Reach.Anywhere) when user == User.Guest => $"{client} (opened by {policy.GuestOpenedBy})",
                _ => client,
            });
        }
    }

    /// <summary>The report does not know the stored users, so it says when the known password works.</summary>
    private static string GuestOf(NodePlan plan)
    {
        AccessPolicy policy = plan.Access.Policy;
        bool isCreated = plan.Access.FirstUser is { Name: User.Guest, Password: User.Guest };
        if (policy.OpensFirstGuest)
        {
            return isCreated || plan.Definitions.NamesOnlyGuest ? "guest:guest if that is its first password" : "a stored guest";
        }

        return policy.HasBuiltInGuest || isCreated ? "guest:guest" : "guest:guest if that user is stored";
    }
}
