using System.Runtime.CompilerServices;

namespace RaftMQ.Browser.Tests.Support;

/// <summary>As <see cref="BrowserFactAttribute"/>, for a test with data.</summary>
public sealed class BrowserTheoryAttribute : TheoryAttribute
{
    public BrowserTheoryAttribute([CallerFilePath] string? sourceFilePath = null, [CallerLineNumber] int sourceLineNumber = -1)
        : base(sourceFilePath, sourceLineNumber) => Explicit = true;
}
