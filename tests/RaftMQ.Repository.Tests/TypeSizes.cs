using System.Text.RegularExpressions;

namespace RaftMQ.Repository.Tests;

/// <summary>
/// No type grows without bound. One with many fields or lines has several jobs, and is split.
/// </summary>
public sealed partial class TypeSizes
{
    private const int MostFields = 20;
    private const int MostLines = 600;

    /// <summary>
    /// Follows the sections of the Raft paper, and may be as large as that takes.
    /// </summary>
    private const string RaftCore = "src/RaftMQ.Consensus/RaftCore";

    [Fact]
    public void No_type_exceeds_the_size_limits()
    {
        var tooLarge = new List<string>();
        foreach (IGrouping<string, string> type in Repository.Sources("src").GroupBy(TypeOf))
        {
            int fields = type.Sum(path => Field().Count(Repository.Read(path)));
            int lines = type.Sum(path => Repository.Lines(path).Length);
            if (type.Key != RaftCore && (fields > MostFields || lines > MostLines))
            {
                tooLarge.Add($"{type.Key}: {fields} fields, {lines} lines");
            }
        }

        tooLarge.ShouldBeEmpty();
    }

    /// <summary>A type has the name of its files up to the first dot.</summary>
    private static string TypeOf(string path) => $"{Path.GetDirectoryName(path)}/{Path.GetFileName(path).Split('.')[0]}";

    [GeneratedRegex(
        @"^    (private|protected|internal)( readonly| volatile)* (?!static|const|delegate|event)[^()=;{]*? _\w+( =|;|,)",
        RegexOptions.Multiline)]
    private static partial Regex Field();
}
