namespace RaftMQ.Node.Limits;

/// <summary>A semaphore that is fair between users: they take turns. The requests of one user enter in order.</summary>
/// <param name="permits">The number of permits. A request occupies one permit, unless it asks for more.</param>
/// <param name="permitsOfUser">How many permits one user may occupy.</param>
public sealed class FairSemaphore(int permits, int permitsOfUser)
{
    private readonly Dictionary<string, User> _users = [];
    private readonly Lock _gate = new();
    private int _inside;
    private long _lastTurn;

    /// <summary>Waits for a permit. Call <see cref="Leave"/> afterwards, unless the wait was cancelled.</summary>
    public Task EnterAsync(string name, CancellationToken cancellation) => EnterAsync(name, 1, cancellation);

    /// <summary>Waits for several permits. A request enters when one permit is free, so it may exceed the limits.</summary>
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

        using CancellationTokenRegistration registration = cancellation.Register(() =>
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
        await entered.Task.ConfigureAwait(false);
    }

    /// <summary>Frees permits of a user, and sends the user to the end of the line.</summary>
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

    /// <summary>How many requests of a user wait.</summary>
    public int WaitingOf(string name)
    {
        lock (_gate)
        {
            return _users.GetValueOrDefault(name)?.Waiting.Count ?? 0;
        }
    }

    /// <summary>Waits for a permit, which is free again when the result is disposed.</summary>
    public async Task<IDisposable> TakeAsync(string name, CancellationToken cancellation)
    {
        await EnterAsync(name, cancellation).ConfigureAwait(false);
        return new Permit(this, name);
    }

    private bool MayEnter(User user) => user.Waiting.Count > 0 && user.Inside < permitsOfUser;

    private void Admit()
    {
        while (_inside < permits && _users.Values.Where(MayEnter).MinBy(user => (user.Inside, user.Turn)) is { } next)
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

    private sealed class Permit(FairSemaphore semaphore, string name) : IDisposable
    {
        public void Dispose() => semaphore.Leave(name);
    }

    private sealed class User
    {
        public LinkedList<(TaskCompletionSource Entered, int Count)> Waiting { get; } = [];

        public int Inside { get; set; }

        public long Turn { get; set; }
    }
}
