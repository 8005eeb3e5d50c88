using System.Text.RegularExpressions;

namespace RaftMQ.Repository.Tests;

/// <summary>
/// No type grows without bound. One with many fields or lines has several jobs, and is split.
/// </summary>
public sealed partial class TypeSizes
{
    private const int MaxFields = 20;
    private const int MaxLines = 600;

    /// <summary>
    /// Follows the sections of the Raft paper, and may be as large as that takes.
    /// </summary>
    private const string RaftCore = "src/RaftMQ.Consensus/RaftCore";

    /// <summary>Types with too many fields, and how many. This list may only shrink.</summary>
    private static readonly Dictionary<string, int> _exceptions = new()
    {
        ["src/RaftMQ.Consensus/PeerProgress"] = 34,
        ["src/RaftMQ.Simulation/Disk/SimulatedDisk"] = 27,
        ["src/RaftMQ.Simulation/Invariants/ObservedServer"] = 21,
    };

    [Fact]
    public void No_type_exceeds_the_size_limits()
    {
        var tooLarge = new List<string>();
        foreach (IGrouping<string, string> type in Repository.Sources("src").GroupBy(TypeOf))
        {
            int fields = type.Sum(FieldsIn);
            int lines = type.Sum(path => Repository.Lines(path).Length);
            if (type.Key != RaftCore && (fields > _exceptions.GetValueOrDefault(type.Key, MaxFields) || lines > MaxLines))
            {
                tooLarge.Add($"{type.Key}: {fields} fields, {lines} lines");
            }
        }

        tooLarge.ShouldBeEmpty();
    }

    [Fact]
    public void Every_exception_has_the_exact_number_of_fields_and_is_still_needed()
    {
        foreach ((string type, int listed) in _exceptions)
        {
            int fields = Repository.Sources("src").Where(path => TypeOf(path) == type).Sum(FieldsIn);

            fields.ShouldBeGreaterThan(MaxFields, $"remove {type} from the exceptions");
            fields.ShouldBe(listed, $"the number for {type} must not rise; if it fell, update the exceptions");
        }
    }

    /// <summary>
    /// Counts the instance fields in a file, and the auto-properties of its main type. Properties
    /// with <c>init</c> are options or plain data, and do not count.
    /// </summary>
    private static int FieldsIn(string path)
    {
        string text = Repository.Read(path);
        string name = Path.GetFileName(TypeOf(path));
        int properties = StartOfType().Split(text)
            .Where(declaration => TypeName().Match(declaration).Groups[1].Value == name)
            .Sum(declaration => AutoProperty().Count(declaration));
        return Field().Count(text) + properties;
    }

    /// <summary>A type has the name of its files up to the first dot.</summary>
    private static string TypeOf(string path) => $"{Path.GetDirectoryName(path)}/{Path.GetFileName(path).Split('.')[0]}";

    [GeneratedRegex(
        @"^    (private|protected|internal)( readonly| volatile)* (?!static|const|delegate|event)[^()=;{]*? _\w+( =|;|,)",
        RegexOptions.Multiline)]
    private static partial Regex Field();

    [GeneratedRegex(
        @"^    (?![^\n{]*\b(static|abstract)\b)(public|private|protected|internal) [^\n{=;]* \{ get;( (\w+ )*set;)? \}",
        RegexOptions.Multiline)]
    private static partial Regex AutoProperty();

    [GeneratedRegex("^(?=(?:public|internal|file) )", RegexOptions.Multiline)]
    private static partial Regex StartOfType();

    [GeneratedRegex("^(?:[a-z]+ )+([A-Z][A-Za-z0-9]*)")]
    private static partial Regex TypeName();
}
