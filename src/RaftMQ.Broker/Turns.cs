namespace RaftMQ.Broker;

/// <summary>A semaphore that is fair between users: they take turns. The requests of one user enter in order.</summary>
/// <param name="places">The number of places (permits). A request occupies one place, unless it asks for more.</param>
/// <param name="placesOfUser">How many places one user may occupy.</param>
public sealed class Turns(int places, int placesOfUser)
{
    private readonly Dictionary<string, User> _users = [];
    private readonly Lock _gate = new();
    private int _inside;
    private long _lastTurn;

    /// <summary>Waits for a place. Call <see cref="Leave"/> afterwards, unless the wait was cancelled.</summary>
    public Task EnterAsync(string name, CancellationToken cancellation) => EnterAsync(name, 1, cancellation);

    /// <summary>Waits for several places. A request enters as soon as one place is free, so it may exceed the limits.</summary>
    public async Task EnterAsync(string name, int count, CancellationToken cancellation)
    {
        var entered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        LinkedListNode<(TaskCompletionSource Entered, int Count)> waiter;
        lock (_gate)
        {
            if (!_users.TryGetValue(name, out User? user))
            {
                _users.Add(name, user = new User { Turn = ++_lastTurn });
            }

            waiter = user.Waiting.AddLast((entered, count));
            Admit();
        }

        await using CancellationTokenRegistration registration = cancellation.Register(() =>
        {
            lock (_gate)
            {
                if (waiter.List is { } waiting)
                {
                    waiting.Remove(waiter);
                    ForgetIfIdle(name);
                    entered.SetCanceled(cancellation);
                }
            }
        });
        await entered.Task;
    }

    /// <summary>Frees places of a user, and sends the user to the end of the line.</summary>
    public void Leave(string name, int count = 1)
    {
        lock (_gate)
        {
            User user = _users[name];
            (_inside, user.Inside, user.Turn) = (_inside - count, user.Inside - count, ++_lastTurn);
            ForgetIfIdle(name);
            Admit();
        }
    }

    /// <summary>
    /// Whether a request of this user is waiting, and whether a request of another user could use a freed place.
    /// </summary>
    public (bool SameUser, bool OtherUser) WhoWaitsFor(string name)
    {
        lock (_gate)
        {
            return (_users[name].Waiting.Count > 0, _users.Any(each => each.Key != name && MayEnter(each.Value)));
        }
    }

    /// <summary>How many requests of a user wait.</summary>
    internal int WaitingOf(string name)
    {
        lock (_gate)
        {
            return _users.GetValueOrDefault(name)?.Waiting.Count ?? 0;
        }
    }

    /// <summary>Waits for a place, which is free again when the result is disposed.</summary>
    internal async Task<IDisposable> TakeAsync(string name, CancellationToken cancellation)
    {
        await EnterAsync(name, cancellation);
        return new Place(this, name);
    }

    private bool MayEnter(User user) => user.Waiting.Count > 0 && user.Inside < placesOfUser;

    private void Admit()
    {
        while (_inside < places && _users.Values.Where(MayEnter).MinBy(user => (user.Inside, user.Turn)) is { } next)
        {
            (TaskCompletionSource entered, int count) = next.Waiting.First!.Value;
            (_inside, next.Inside) = (_inside + count, next.Inside + count);
            entered.SetResult();
            next.Waiting.RemoveFirst();
        }
    }

    private void ForgetIfIdle(string name)
    {
        if (_users[name] is { Inside: 0, Waiting.Count: 0 })
        {
            _users.Remove(name);
        }
    }

    private sealed class Place(Turns turns, string name) : IDisposable
    {
        public void Dispose() => turns.Leave(name);
    }

    private sealed class User
    {
        public LinkedList<(TaskCompletionSource Entered, int Count)> Waiting { get; } = [];

        public int Inside { get; set; }

        public long Turn { get; set; }
    }
}
