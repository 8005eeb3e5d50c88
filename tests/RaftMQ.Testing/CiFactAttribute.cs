using System.Runtime.CompilerServices;
using Xunit.v3;

namespace RaftMQ.Testing;

/// <summary>A long test that CI runs, with <c>scripts/long-tests --ci</c>. <c>dotnet test</c> does not run it.</summary>
public sealed class CiFactAttribute : FactAttribute, ITraitAttribute
{
    internal static readonly KeyValuePair<string, string>[] Traits = [new("Category", "CI")];

    public CiFactAttribute([CallerFilePath] string? sourceFilePath = null, [CallerLineNumber] int sourceLineNumber = -1)
        : base(sourceFilePath, sourceLineNumber) => Explicit = true;

    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() => Traits;
}
