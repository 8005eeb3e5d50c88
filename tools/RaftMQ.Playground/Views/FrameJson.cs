namespace RaftMQ.Playground.Views;

/// <summary>Writes a <see cref="Frame"/> as JSON. The JSON names are the property names in camel case.</summary>
internal static class FrameJson
{
    public static string Of(Frame frame) => new JsonText().Object(null, frame, Write).ToString();

    private static void Write(JsonText json, Frame frame) => json
        .Text("address", frame.Address).Number("start", frame.Start).Number("furthest", frame.Furthest)
        .Flag("isStopped", frame.IsStopped).Number("firstIndex", frame.FirstIndex)
        .Objects("nodes", frame.Nodes, Write).Objects("entries", frame.Entries, Write).Objects("links", frame.Links, Write)
        .Objects("flights", frame.Flights, Write).Objects("queues", frame.Queues, Write).Objects("notes", frame.Notes, Write)
        .Object("clients", frame.Clients, Write).Object("story", frame.Story, Write).Object("run", frame.Run, Write)
        .Object("failure", frame.Failure, Write).Text("trace", frame.Trace);

    private static void Write(JsonText json, NodeView node) => json
        .Number("id", node.Id).Text("state", node.State).Text("role", node.Role).Number("term", node.Term)
        .Number("base", node.Base).Number("last", node.Last).Number("commit", node.Commit)
        .Array("terms", node.Terms, (array, term) => array.Number(null, term))
        .Number("votes", node.Votes).Number("majority", node.Majority)
        .Number("timerUs", node.TimerUs).Number("timerEndsAt", node.TimerEndsAt);

    private static void Write(JsonText json, EntryView entry) =>
        json.Number("index", entry.Index).Number("term", entry.Term).Text("label", entry.Label).Text("text", entry.Text);

    private static void Write(JsonText json, LinkView link) =>
        json.Number("from", link.From).Number("to", link.To).Text("state", link.State);

    private static void Write(JsonText json, Flight flight) => json
        .Number("id", flight.Id).Text("from", flight.From).Text("to", flight.To).Text("kind", flight.Kind)
        .Text("label", flight.Label).Number("sentAt", flight.SentAt).Number("arrivesAt", flight.ArrivesAt)
        .Flag("isLost", flight.IsLost);

    private static void Write(JsonText json, QueueView queue) => json
        .Text("name", queue.Name).Number("ready", queue.Ready).Number("held", queue.Held).Number("done", queue.Done)
        .Objects("messages", queue.Messages, Write);

    private static void Write(JsonText json, MessageView message) =>
        json.Text("name", message.Name).Text("state", message.State).Text("holder", message.Holder);

    private static void Write(JsonText json, Note note) =>
        json.Number("number", note.Number).Number("at", note.At).Text("kind", note.Kind).Text("text", note.Text);

    private static void Write(JsonText json, ClientsView clients) => json
        .Objects("publications", clients.Publications, Write).Objects("consumers", clients.Consumers, Write)
        .Flag("hasTraffic", clients.HasTraffic).Flag("canAddNode", clients.CanAddNode);

    private static void Write(JsonText json, ClientView client) =>
        json.Text("name", client.Name).Text("state", client.State).Text("message", client.Message);

    private static void Write(JsonText json, StoryView story) => json
        .Text("name", story.Name).Number("step", story.Step).Number("steps", story.Steps).Text("sentence", story.Sentence)
        .Objects("claims", story.Claims, Write).Flag("isFast", story.IsFast).Flag("isLeft", story.IsLeft);

    private static void Write(JsonText json, ClaimView claim) => json.Text("text", claim.Text).Flag("holds", claim.Holds);

    private static void Write(JsonText json, SimulationView run) => json
        .Text("seed", run.Seed).Number("events", run.Events).Number("clients", run.Clients).Text("faults", run.Faults)
        .Text("traceHash", run.TraceHash);

    private static void Write(JsonText json, FailureView failure) => json
        .Text("invariant", failure.Invariant).Text("title", failure.Title).Text("message", failure.Message)
        .Array("nodes", failure.Nodes, (array, node) => array.Number(null, node));
}
