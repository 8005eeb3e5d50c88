using System.Globalization;
using RaftMQ.Simulation.Runs;
using RaftMQ.Simulator.Commands;

namespace RaftMQ.Simulator.Plans;

/// <summary>
/// Simulations that failed before, one per line: <c>seed events profile — explanation</c>. Empty lines and lines that start with
/// # are ignored.
/// </summary>
internal static class Regressions
{
    private const string Form = "seed events profile — explanation";
    private const char Dash = '—';

    /// <exception cref="InvalidArgumentsException">The file cannot be read, or a line is not valid.</exception>
    public static IReadOnlyList<SimulationOptions> Load(string path)
    {
        string[] lines;
        try
        {
            lines = File.ReadAllLines(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new InvalidArgumentsException($"--regressions: {path} cannot be read: {e.Message}");
        }

        var runs = new List<SimulationOptions>();
        for (int i = 0; i < lines.Length; i++)
        {
            string line = lines[i].Trim();
            if (line.Length > 0 && line[0] != '#')
            {
                runs.Add(
                    Parse(line)
                    ?? throw new InvalidArgumentsException($"{path}:{i + 1}: \"{line}\" is wrong; write it as: {Form}"));
            }
        }

        return runs;
    }

    private static SimulationOptions? Parse(string line)
    {
        string[] halves = line.Split(Dash, 2);
        string[] words = halves[0].Split(' ', StringSplitOptions.RemoveEmptyEntries);
        bool isComplete = words.Length == 3 && halves.Length == 2 && halves[1].Trim().Length > 0;
        if (!isComplete)
        {
            return null;
        }

        bool isRun = ulong.TryParse(words[0], NumberStyles.None, CultureInfo.InvariantCulture, out ulong seed)
            & int.TryParse(words[1], NumberStyles.None, CultureInfo.InvariantCulture, out int events)
            & Names.TryParse(words[2], out Profile profile);
        return isRun && events is >= 1 and <= SharedOptions.MaxEvents
            ? new SimulationOptions { Seed = seed, Events = events, Profile = profile } : null;
    }
}
