namespace RaftMQ.Bench.Load;

/// <summary>The outcome of a publish.</summary>
internal enum WriteOutcome : byte
{
    /// <summary>The connection broke or the server did not know the outcome. The message may be stored or not.</summary>
    Unknown,

    /// <summary>The publish was acknowledged. The message must be popped exactly once.</summary>
    Acknowledged,

    /// <summary>The publish was definitely refused. The message must never be popped.</summary>
    Refused,
}

/// <summary>
/// The record of one writer's messages, which are numbered from 0. For each message it stores the outcome of the publish, and how
/// often the message was popped.
/// </summary>
internal sealed class WriterLedger(int writer)
{
    private readonly List<WriteOutcome> _outcomes = [];
    private readonly List<byte> _popped = [];

    public IReadOnlyList<WriteOutcome> Outcomes => _outcomes;

    /// <summary>Adds a message to the record, and returns its text. The text is unique among all writers.</summary>
    public string NextMessage()
    {
        _outcomes.Add(WriteOutcome.Unknown);
        _popped.Add(0);
        return $"w{writer}-{_outcomes.Count - 1}";
    }

    public void Settle(WriteOutcome outcome) => _outcomes[^1] = outcome;

    /// <summary>Counts a pop of a message of this writer.</summary>
    /// <returns>False if the writer never sent the message.</returns>
    public bool Popped(int number)
    {
        if (number >= _popped.Count)
        {
            return false;
        }

        _popped[number] = (byte)Math.Min(byte.MaxValue, _popped[number] + 1);
        return true;
    }

    public int TimesPopped(int number) => _popped[number];
}
