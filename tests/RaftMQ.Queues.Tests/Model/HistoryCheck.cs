using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Entries;

namespace RaftMQ.Queues.Tests.Model;

/// <summary>Runs the history of one seed, and shortens it if the engine and the model differ.</summary>
internal sealed class HistoryCheck(int seed)
{
    private const int StepsPerHistory = 60;
    private const int MaxStepsToTheEnd = 1_000;

    /// <summary>The entries up to the difference.</summary>
    public List<HistoryStep> Steps { get; private set; } = [];

    /// <summary>The first difference, or null if there was none.</summary>
    public string? Difference { get; private set; }

    /// <summary>The log of the last <see cref="Run"/>.</summary>
    public IReadOnlyList<CommittedEntry> Log { get; private set; } = [];

    /// <summary>A third of the histories begins with the previous cluster version, and is upgraded at some step.</summary>
    public bool IsUpgraded => seed % 3 == 1;

    public int Requests => Steps.Sum(step => Math.Max(1, step.Requests.Length));

    /// <summary>Generates and applies the history, and then advances time until nothing is due.</summary>
    public void Run(Reached reached)
    {
        var comparison = new Comparison();
        var history = new RandomHistory(seed, comparison.Model);
        Log = comparison.Entries;
        Difference = DifferenceIn(() =>
        {
            for (int i = 0; !comparison.IsBeyondModel && (i < StepsPerHistory || IsTimeDue(comparison)); i++)
            {
                i.ShouldBeLessThan(MaxStepsToTheEnd, "what is due comes to an end");
                Steps.Add(i < StepsPerHistory ? history.Next(IsTimeDue(comparison)) : HistoryStep.Alone(default(AdvanceTime)));
                reached.Count(Apply(comparison, Steps[i], i), comparison);
            }

            (comparison.IsBeyondModel
                || comparison.Model.Queues.TrueForAll(queue => !queue.HasWork && queue.WakeMs > comparison.NowMs))
                .ShouldBeTrue("nothing is left to do");
        });
    }

    /// <summary>Leaves out steps and requests as long as a difference remains.</summary>
    public void Shorten()
    {
        int before;
        do
        {
            before = Requests;
            for (int i = Steps.Count - 1; i >= 0; i--)
            {
                HistoryStep step = Steps[i];
                if (!Try([.. Steps[..i], .. Steps[(i + 1)..]]))
                {
                    foreach (byte[] request in step.Requests)
                    {
                        HistoryStep shorter = Steps[i] with
                        {
                            Requests = [.. Steps[i].Requests.Where(other => other != request)],
                        };
                        Try([.. Steps[..i], shorter, .. Steps[(i + 1)..]]);
                    }
                }
            }
        }
        while (Requests < before);
    }

    private static bool IsTimeDue(Comparison comparison) => comparison.Engine.NextAdvanceMs <= comparison.NowMs;

    private static string? DifferenceIn(Action action)
    {
        try
        {
            action();
            return null;
        }
#pragma warning disable CA1031 // Every exception is a difference: the engine must not throw.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            return exception.Message;
        }
    }

    /// <summary>Keeps a shorter history if that history also shows a difference.</summary>
    private bool Try(List<HistoryStep> steps)
    {
        if (steps.Exists(step => step is { Requests: [], Letters: null }))
        {
            return false;
        }

        var comparison = new Comparison();
        string? difference = DifferenceIn(() =>
        {
            for (int i = 0; i < steps.Count && !comparison.IsBeyondModel; i++)
            {
                Apply(comparison, steps[i], i);
            }
        });
        (Steps, Difference) = difference is null ? (Steps, Difference) : (steps, difference);
        return difference is not null;
    }

    /// <summary>Applies a step. In some places it also captures the state, or restores what was captured.</summary>
    private ModelResults? Apply(Comparison comparison, HistoryStep step, int place)
    {
        if (IsUpgraded && (place == 0 || place == seed % StepsPerHistory))
        {
            comparison.SetVersion(ClusterFeatures.Newest.Version - (place == 0 ? 1 : 0));
        }

        ModelResults? results = comparison.Apply(step);
        if (place % 15 == seed % 15)
        {
            comparison.Capture();
        }
        else if (place % 15 == seed % 7)
        {
            comparison.Restore(chunkBytes: 1 + (seed % 300));
        }

        return results;
    }
}
