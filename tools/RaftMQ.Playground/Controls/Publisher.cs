using System.Text;
using RaftMQ.Playground.Views;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Replica;
using RaftMQ.Replica.Requests;
using RaftMQ.Simulation.Cluster;

namespace RaftMQ.Playground.Controls;

/// <summary>
/// Publishes the messages m1, m2 and so on. If no confirm arrives, the publisher retries with the same idempotency key.
/// </summary>
internal sealed class Publisher(SimulatedCluster cluster, ClientCalls calls, Journal journal)
{
    public const string Name = "P";

    private const long RetryUs = 200_000;

    public static QueueName Queue { get; } = QueueName.Of("orders");

    public List<Publication> Publications { get; } = [];

    /// <summary>The number of messages for which the publisher still waits for a confirm.</summary>
    public int Waiting { get; private set; }

    /// <summary>
    /// Declares the queue, with settings that make a requeued message ready again at once and never park a message.
    /// </summary>
    public void DeclareQueue() => calls.Pick()?.Post(new RequestInput(
        new PendingOperation(
            QueueRequest.Of(new DeclareQueue(Queue, QueueSettings.Default with { RetryDelayMs = 0, MaxFailures = 0 })))
        {
            Owner = () => journal.Add(NoteKind.Client, "The queue exists."),
        }));

    /// <param name="node">The node for the first attempt; null for the leader.</param>
    /// <param name="repeats">Whether the publisher retries.</param>
    public void Publish(SimulatedNode? node, bool repeats)
    {
        Publications.Add(new Publication($"m{Publications.Count + 1}", repeats));
        Waiting++;
        Send(Publications[^1], node is null ? calls.Pick() : node.Process);
    }

    private void Send(Publication publication, SimulatedProcess? process)
    {
        if (process is null)
        {
            OnEnded(publication, null);
            return;
        }

        byte[] body = Encoding.UTF8.GetBytes(publication.Name);
        string again = publication.Attempts++ > 0 ? " again" : string.Empty;
        journal.Add(NoteKind.Client, $"The publisher sends {publication.Name} to node {process.Node.Id}{again}.");
        calls.Send(new ClientCall
        {
            Client = Name,
            Process = process,
            Request = QueueRequest.Of(new Publish(MessageContent.For(Queue, body)), key: body),
            Label = publication.Name,
            LabelOfReply = _ => $"{publication.Name} ✓",
            OnEnded = result => OnEnded(publication, result),
            GivesUpAt = publication.Repeats ? cluster.Now + ClientCall.PatienceUs : long.MaxValue,
        });
    }

    private void OnEnded(Publication publication, OperationResult? result)
    {
        if (result is { Reply: { Refusal: Refusal.None } reply })
        {
            (publication.State, publication.Entry) = ("confirmed", reply.Published.Id.Entry);
            journal.Add(NoteKind.Client, $"The publisher gets the confirmation of {publication.Name}.");
            Waiting--;
        }
        else if (publication.Repeats && result is null)
        {
            if (publication.State != "repeating")
            {
                journal.Add(NoteKind.Client, $"The publisher gets no confirmation of {publication.Name}, and will try again.");
            }

            publication.State = "repeating";
            cluster.At(cluster.Now + RetryUs, () => Send(publication, calls.Pick()));
        }
        else
        {
            publication.State = "unconfirmed";
            journal.Add(NoteKind.Client, $"The publisher gets no confirmation of {publication.Name}.");
            Waiting--;
        }
    }
}

/// <summary>One message of the publisher.</summary>
internal sealed class Publication(string name, bool repeats)
{
    public string Name => name;

    public bool Repeats => repeats;

    /// <summary>"waiting", "repeating", "confirmed" or "unconfirmed".</summary>
    public string State { get; set; } = "waiting";

    public int Attempts { get; set; }

    /// <summary>The index of the message's log entry, as reported by the confirm; 0 if the message is not confirmed.</summary>
    public ulong Entry { get; set; }
}
