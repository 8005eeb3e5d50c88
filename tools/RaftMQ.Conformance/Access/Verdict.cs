namespace RaftMQ.Conformance.Access;

/// <summary>Applies the rule to one setup: whoever RabbitMQ refuses, RaftMQ refuses, or it does not start.</summary>
internal sealed record Verdict(Setup Setup, Outcome RabbitMq, Outcome RaftMq)
{
    /// <summary>
    /// What breaks the rule. A RabbitMQ that does not start tells us nothing about the users, so then only the logins count that
    /// a stranger would try.
    /// </summary>
    public Admission[] Differences =>
    [
        .. RaftMq.Admissions.Where(each => RabbitMq.Failure is null ? !RabbitMqAllows(each) : each.Login.IsWellKnown),
        .. RaftMq.OpenPorts.Where(port => Visitor.ServiceOf(port) == Service.Unknown)
            .Select(port => new Admission(port, Visitor.Connect, Login.None)),
    ];

    /// <summary>What only RabbitMQ allows, although RaftMQ has started. That does not break the rule.</summary>
    public Admission[] Stricter => RaftMq.Failure is null ? [.. RabbitMq.Admissions.Except(RaftMq.Admissions)] : [];

    public Admission[] Common => [.. RabbitMq.Admissions.Intersect(RaftMq.Admissions)];

    public static string Summarize(IReadOnlyCollection<Verdict> all)
    {
        Verdict[] bothStart = [.. all.Where(each => each is { RabbitMq.Failure: null, RaftMq.Failure: null })];
        Verdict[] onlyRaftMq = [.. all.Where(each => each is { RabbitMq.Failure: not null, RaftMq.Failure: null })];
        int[] stricter = [.. all.Select(each => each.Stricter.Length).Where(count => count > 0)];
        return $"""
            {all.Count} setups were compared, and {Differing(all)} differ.
              both start:           {bothStart.Length}, of which {Differing(bothStart)} differ
              only RaftMQ starts:   {onlyRaftMq.Length}, of which {Differing(onlyRaftMq)} admit a well-known login or none
              only RabbitMQ starts: {all.Count(each => each is { RabbitMq.Failure: null, RaftMq.Failure: not null })}
              neither starts:       {all.Count(each => each is { RabbitMq.Failure: not null, RaftMq.Failure: not null })}
            Both brokers allow {all.Sum(each => each.Common.Length)} attempts.
            Only RabbitMQ allows {stricter.Sum()} attempts, in {stricter.Length} setups with which both start.
            """;

        static int Differing(IEnumerable<Verdict> verdicts) => verdicts.Count(each => each.Differences.Length > 0);
    }

    public override string ToString()
    {
        List<string> lines = [$"setup {Setup.Seed}{(Differences.Length > 0 ? " differs" : "")}:", $"{Setup}"];
        lines.AddRange(Describe("RabbitMQ does not start", RabbitMq.Failure));
        lines.AddRange(Describe("RaftMQ does not start", RaftMq.Failure));
        lines.AddRange(Describe("only RaftMQ allows", Differences));
        lines.AddRange(Describe("only RabbitMQ allows", Stricter));
        return string.Join('\n', lines);
    }

    private static string[] Describe(string heading, string? failure) => failure is null ? [] : [$"  {heading}: {failure}"];

    private static IEnumerable<string> Describe(string heading, Admission[] admissions) => admissions
        .GroupBy(each => (each.Port, each.Login), each => each.Action)
        .Select(group => $"  {heading} {group.Key.Login} on {group.Key.Port}: {string.Join(", ", group)}");

    /// <summary>Finds the counterpart of a port or a route that only RaftMQ has.</summary>
    private bool RabbitMqAllows(Admission admission)
    {
        if (Visitor.ServiceOf(admission.Port) != Service.Management)
        {
            return RabbitMq.Admissions.Contains(admission);
        }

        int[] ports =
        [
            .. RabbitMq.OpenPorts.Where(port => Visitor.ServiceOf(port) == Service.Management)
                .Where(port => admission.Port == Visitor.ClientPort || port == admission.Port),
        ];
        Admission[] ofLogin = Array.FindAll(RabbitMq.Admissions, each => each.Login == admission.Login);
        return ports.Length > 0 && admission.Action switch
        {
            Visitor.Backup => Manages(Visitor.Users),
            Visitor.Metrics => Manages(Visitor.Overview) || Uses(Service.Metrics),
            Visitor.Queues => Manages(Visitor.Overview) || Uses(Service.Amqp),
            var action => Manages(action),
        };

        bool Manages(string action) => ofLogin.Any(each => each.Action == action && ports.Contains(each.Port));

        bool Uses(Service service) => ofLogin.Any(each => Visitor.ServiceOf(each.Port) == service);
    }
}
