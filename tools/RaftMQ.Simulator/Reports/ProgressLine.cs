using System.Globalization;
using RaftMQ.Simulator.Runs;

namespace RaftMQ.Simulator.Reports;

/// <summary>Shows the progress in one line of a terminal.</summary>
/// <param name="isTerminal">Whether standard error is a terminal. If not, nothing is written.</param>
internal sealed class ProgressLine(TextWriter errors, bool isTerminal)
{
    private const string EraseLine = "\r\x1b[2K";
    private static readonly TimeSpan Between = TimeSpan.FromMilliseconds(500);

    private TimeSpan _last;

    public void Show(Runner runner)
    {
        if (!isTerminal || runner.Elapsed - _last < Between)
        {
            return;
        }

        _last = runner.Elapsed;
        Figures figures = runner.Totals.Figures;
        double rate = figures.Events / Math.Max(0.001, runner.Elapsed.TotalSeconds);
        errors.Write(string.Create(
            CultureInfo.InvariantCulture,
            $"{EraseLine}{figures.Runs:N0} of {runner.Planned:N0} runs, {figures.Events / 1e6:0.0} million events, {rate:N0} "
            + $"per second, {figures.Failed} failed"));
    }

    public void Erase()
    {
        if (isTerminal)
        {
            errors.Write(EraseLine);
        }
    }
}
