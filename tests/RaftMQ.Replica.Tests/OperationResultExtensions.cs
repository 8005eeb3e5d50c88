using System.Text;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests;

/// <summary>What tests ask of the result of a request.</summary>
internal static class OperationResultExtensions
{
    /// <summary>Whether the request was executed. The empty result of a request that has not ended has no index.</summary>
    public static bool IsDone(this OperationResult result) =>
        result is { Outcome: RequestOutcome.Replied, Reply.Refusal: Refusal.None, Index: > 0 };

    /// <summary>The body of the only message that a pop got.</summary>
    public static ReadOnlyMemory<byte> Body(this OperationResult result) => result.Messages.Single().Content.Body;

    /// <summary>The <see cref="Body"/> as text.</summary>
    public static string Text(this OperationResult result) => Encoding.UTF8.GetString(result.Body().Span);

    /// <summary>The queue was empty.</summary>
    public static void ShouldHaveFoundNothing(this OperationResult result)
    {
        result.IsDone().ShouldBeTrue();
        result.Messages.ShouldBeEmpty();
    }
}
