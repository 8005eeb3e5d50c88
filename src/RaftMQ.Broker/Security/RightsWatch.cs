namespace RaftMQ.Broker.Security;

/// <summary>Repeats a check of rights while a client stays connected or waits.</summary>
public static class RightsWatch
{
    public static TimeSpan Interval { get; } = TimeSpan.FromSeconds(1);

    /// <summary>Calls a check each second, until the timer is disposed.</summary>
    /// <param name="check">Stops whatever the client is no longer permitted to do.</param>
    /// <returns>Null for the built-in guest, which needs no check.</returns>
    public static ITimer? Start(Caller caller, TimeProvider clock, Action check) =>
        caller.Login.Method == LoginMethod.Guest ? null : clock.CreateTimer(_ => check(), null, Interval, Interval);
}
