using System.Runtime.CompilerServices;

namespace RaftMQ.Browser.Tests.Support;

/// <summary>A test that needs Chromium. <c>scripts/browser-tests</c> runs it; <c>dotnet test</c> does not.</summary>
public sealed class BrowserFactAttribute : FactAttribute
{
    public BrowserFactAttribute([CallerFilePath] string? sourceFilePath = null, [CallerLineNumber] int sourceLineNumber = -1)
        : base(sourceFilePath, sourceLineNumber) => Explicit = true;
}
