using System.Globalization;

namespace RaftMQ.Simulation.Traces;

/// <summary>One event of the trace, formatted only on demand.</summary>
/// <param name="At">The simulated time, in microseconds.</param>
/// <param name="Node">The node id; 0 for an event of the whole cluster.</param>
/// <param name="A">The first of four values. <see cref="LabelsOf"/> gives their meanings.</param>
internal readonly record struct TraceFact(long At, int Node, TraceKind Kind, long A, long B, long C, long D, string? Text)
{
    public override string ToString()
    {
        (string a, string b, string c, string d) = LabelsOf(Kind);
        string node = Node == 0 ? "--" : "n" + Node.ToString(CultureInfo.InvariantCulture);
        string details = Detail(a, A) + Detail(b, B) + Detail(c, C) + Detail(d, D);
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{At / 1000,8}.{At % 1000:D3} {node,-3} {Kind,-13}{details}{(Text is null ? string.Empty : " " + Text)}");
    }

    private static string Detail(string label, long value) =>
        label.Length == 0 ? string.Empty : string.Create(CultureInfo.InvariantCulture, $" {label + "=" + value,-15}");

    private static (string A, string B, string C, string D) LabelsOf(TraceKind kind) => kind switch
    {
        TraceKind.Start => ("process", "term", "last", ""),
        TraceKind.Met or TraceKind.LinkUp or TraceKind.LinkDown => ("peer", "", "", ""),
        TraceKind.Append => ("from", "term", "prev", "entries"),
        TraceKind.Install => ("from", "term", "snapshot", "offset"),
        TraceKind.InstallReply => ("from", "term", "snapshot", "next"),
        TraceKind.Installed => ("last", "term", "", ""),
        TraceKind.AppendReply => ("from", "term", "match", "conflict"),
        TraceKind.VoteAsked => ("from", "term", "last", "prevote"),
        TraceKind.VoteReply => ("from", "term", "granted", "prevote"),
        TraceKind.ReadAsked or TraceKind.ReadReply => ("from", "term", "index", ""),
        TraceKind.TimeoutNow or TraceKind.TransferRefusal or TraceKind.OlderCopy or TraceKind.Bootstrap =>
            ("from", "term", "", ""),
        TraceKind.HistoryNotice => ("from", "term", "match", "left"),
        TraceKind.Batch => ("from", "", "run", "batch"),
        TraceKind.StatusReport => ("from", "", "refusal", ""),
        TraceKind.Persist => ("write", "term", "from", "entries"),
        TraceKind.Persisted => ("write", "", "", ""),
        TraceKind.Loaded => ("first", "entries", "", ""),
        TraceKind.Space => ("space", "", "", ""),
        TraceKind.Ask => ("op", "kind", "client", ""),
        TraceKind.Response => ("op", "ending", "outcome", "index"),
        TraceKind.GiveUp => ("op", "", "client", ""),
        TraceKind.Role => ("role", "term", "last", ""),
        TraceKind.Commit => ("index", "term", "applied", ""),
        TraceKind.Fault => ("a", "b", "", ""),
        TraceKind.Phase => ("events", "", "", ""),
        _ => ("", "", "", ""),
    };
}
