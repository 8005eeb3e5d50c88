namespace RaftMQ.Consensus;

/// <summary>
/// The value of a switch expression that passes each kind of a closed hierarchy to its handler. The compiler reports a missing
/// kind only in an expression, and an arm of an expression needs a value. The optimiser removes the delegate, because it does not
/// leave the call.
/// </summary>
public readonly struct Handled
{
    public static Handled By(Action handle)
    {
        handle();
        return default;
    }

    public static Handled By<T>(Action<T> handle, T argument)
    {
        handle(argument);
        return default;
    }

    public static Handled By<T1, T2>(Action<T1, T2> handle, T1 first, T2 second)
    {
        handle(first, second);
        return default;
    }
}
