using RaftMQ.Playground.Views;

namespace RaftMQ.Playground.Tests;

/// <summary>Uses a session as the page does, and waits for the goal of each command.</summary>
internal sealed class Visitor
{
    private const long SliceUs = 5_000;
    private const long PatienceUs = 60_000_000;

    public Visitor(string address)
        : this(new Session(address))
    {
    }

    public Visitor(Session session)
    {
        Session = session;
        Use(_ => { });
    }

    public Session Session { get; }

    public Frame Frame => Frames.Of(Session.Playback, 0, withTrace: true);

    /// <summary>The address with the position, as in the browser's address bar.</summary>
    public string Address => $"{Frame.Address}&at={Session.Now}";

    /// <summary>The time, and a hash of everything that has happened.</summary>
    public (long Now, ulong Hash) State => (Session.Now, Session.Playback.Cluster.Trace.Hash);

    public string Messages => string.Join(' ', Frame.Queues[0].Messages.Select(message => $"{message.Name}:{message.State}"));

    public NodeView Node(int id) => Frame.Nodes.Single(node => node.Id == id);

    public Visitor Use(Action<Session> command)
    {
        command(Session);
        while (!Session.Work())
        {
            Session.Now.ShouldBeLessThan(20 * PatienceUs);
        }

        return this;
    }

    public Visitor Do(params string[] actions)
    {
        Array.ForEach(actions, action => Use(session => session.Do(action)));
        return this;
    }

    public Visitor Play(long lengthUs) => Use(session => session.Play(lengthUs));

    public Visitor PlayUntil(Func<Frame, bool> condition)
    {
        for (long end = Session.Now + PatienceUs; !condition(Frame); Play(SliceUs))
        {
            Frame.Failure.ShouldBeNull();
            Frame.IsStopped.ShouldBeFalse();
            Session.Now.ShouldBeLessThan(end, string.Join('\n', Frame.Notes));
        }

        return this;
    }
}
