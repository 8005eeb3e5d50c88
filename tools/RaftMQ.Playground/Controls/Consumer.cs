using System.Text;
using RaftMQ.Playground.Playbacks;
using RaftMQ.Playground.Views;
using RaftMQ.Queues.Consumers;
using RaftMQ.Replica;
using RaftMQ.Replica.Requests;
using RaftMQ.Simulation.Cluster;

namespace RaftMQ.Playground.Controls;

/// <summary>
/// A consumer that receives one message at a time, like <c>basic.get</c> of AMQP. The consumer holds the message until it acks
/// the message or its connection ends. The consumer uses a new session for each message.
/// </summary>
/// <param name="index">0 for consumer A, 1 for B.</param>
internal sealed class Consumer(int index, SimulatedCluster cluster, ClientCalls calls, Journal journal)
{
    private SimulatedProcess? _process;
    private uint _session = (uint)index;

    public string Name { get; } = NameOf((uint)index);

    /// <summary>"idle", "receiving", "holding", "acking" or "dead".</summary>
    public string State { get; private set; } = "idle";

    public ReceivedMessage? Held { get; private set; }

    public string? Body => Held is { } held ? BodyOf(held) : null;

    /// <summary>Returns the name of the consumer that owns a session: A for an even session id, and B for an odd id.</summary>
    public static string NameOf(uint session) => session % 2 == 0 ? "A" : "B";

    /// <summary>Requests a message. Restarts the consumer if it is dead.</summary>
    public void Receive()
    {
        if (State is "idle" or "dead" && calls.Pick() is { } process)
        {
            (_process, _session, State) = (process, _session + 2, "receiving");
            var receive = new Receive(Publisher.Queue, 1, 0) { Consumer = _session, Session = _session };
            Send(QueueRequest.Of(receive), "get", result => result.Messages is [var got] ? BodyOf(got) : "empty", OnReceived);
        }
    }

    public void Ack()
    {
        if (State == "holding" && Held is { } held)
        {
            State = "acking";
            var settle = new Settle(held.Delivery.Queue, SettleOutcome.Accept, ReceiptList.Of(held.Receipt));
            Send(QueueRequest.Of(settle), "ack", _ => "done", _ => Finish("idle", $"has acked {Body}"));
        }
    }

    public void Die()
    {
        if (State != "dead")
        {
            Disconnect("dead", Body is null ? "dies" : $"dies while {Body} is unacked");
        }
    }

    public void Update()
    {
        if (State == "holding" && _process!.Node.Process != _process)
        {
            Finish("idle", $"loses its connection, and with it {Body}");
        }
    }

    private static string BodyOf(in ReceivedMessage message) => Encoding.UTF8.GetString(message.Content.Body.Span);

    private void Send(QueueRequest request, string label, Func<OperationResult, string> reply, Action<OperationResult> onReply)
    {
        uint session = _session;
        calls.Send(new ClientCall
        {
            Client = Name,
            Process = _process!,
            Request = request,
            Label = label,
            LabelOfReply = reply,
            GivesUpAt = cluster.Now + ClientCall.PatienceUs,
            OnEnded = result =>
            {
                bool isAwaited = session == _session && State != "dead";
                if (isAwaited && result is { } replied)
                {
                    onReply(replied);
                }
                else if (isAwaited)
                {
                    Disconnect("idle", "gets no reply, and closes its connection");
                }
            },
        });
    }

    private void OnReceived(OperationResult result)
    {
        if (result.Messages is not [var message])
        {
            Finish("idle", "finds no ready message");
            return;
        }

        (State, Held) = ("holding", message);
        string again = message.Delivery.Message.IsRedelivered ? ", marked as redelivered" : string.Empty;
        journal.Add(NoteKind.Client, $"Consumer {Name} receives {Body}{again}.");
    }

    private void Disconnect(string state, string why)
    {
        if (_process is { } process)
        {
            EndSessionSoon(process, _session);
        }

        Finish(state, why);
    }

    /// <summary>
    /// Ends the session after the network delay, as the AMQP server does when it notices a closed connection. Retries until the
    /// request succeeds or the process ends.
    /// </summary>
    private void EndSessionSoon(SimulatedProcess process, uint session) => cluster.At(cluster.Now + ManualPlayback.DelayUs, () =>
    {
        var request = new PendingOperation(QueueRequest.Of(new EndSession(session)));
        request.Owner = () =>
        {
            if (request.Result.Outcome != RequestOutcome.Replied)
            {
                EndSessionSoon(process, session);
            }
        };
        if (process.Node.Process == process)
        {
            process.Post(new RequestInput(request));
        }
    });

    private void Finish(string state, string what)
    {
        journal.Add(state == "dead" ? NoteKind.Fault : NoteKind.Client, $"Consumer {Name} {what}.");
        (State, Held, _process) = (state, null, null);
    }
}
