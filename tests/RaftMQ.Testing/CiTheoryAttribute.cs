using System.Runtime.CompilerServices;
using Xunit.v3;

namespace RaftMQ.Testing;

/// <summary>A <see cref="CiFactAttribute"/> with rows of data.</summary>
public sealed class CiTheoryAttribute : TheoryAttribute, ITraitAttribute
{
    public CiTheoryAttribute([CallerFilePath] string? sourceFilePath = null, [CallerLineNumber] int sourceLineNumber = -1)
        : base(sourceFilePath, sourceLineNumber) => Explicit = true;

    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() => CiFactAttribute.Traits;
}
