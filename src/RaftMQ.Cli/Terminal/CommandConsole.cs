namespace RaftMQ.Cli.Terminal;

/// <summary>
/// The standard streams and the environment variables of a command. They are those of the process, unless the caller of the
/// command has redirected them. So tests run many commands at once in one process. The members mean the same as in
/// <see cref="Console"/>.
/// </summary>
internal static class CommandConsole
{
    private static readonly AsyncLocal<Redirection?> Current = new();

    /// <summary>Null for the streams of the process. A new value lasts until the async method that sets it returns.</summary>
    public static Redirection? Redirection
    {
        get => Current.Value;
        set => Current.Value = value;
    }

    public static TextWriter Out => Redirection?.Out ?? Console.Out;

    public static TextWriter Error => Redirection?.Error ?? Console.Error;

    public static TextReader In => Redirection?.In ?? Console.In;

    public static bool IsInputRedirected => Redirection is not null || Console.IsInputRedirected;

    public static bool IsOutputRedirected => Redirection is not null || Console.IsOutputRedirected;

    public static bool IsErrorRedirected => Redirection is not null || Console.IsErrorRedirected;

    public static Stream OpenStandardInput() => Redirection?.Input ?? Console.OpenStandardInput();

    public static Stream OpenStandardOutput() => Redirection?.Output ?? Console.OpenStandardOutput();

    /// <summary>The value of an environment variable; null if it is not set.</summary>
    public static string? Variable(string name) =>
        Redirection is null ? Environment.GetEnvironmentVariable(name) : Redirection.Variables.GetValueOrDefault(name);
}

/// <summary>
/// What a command gets in place of the streams and variables of the process. The command may close the streams.
/// </summary>
internal sealed record Redirection(Stream Input, Stream Output, TextWriter Error, IReadOnlyDictionary<string, string> Variables)
{
    public TextReader In { get; } = new StreamReader(Input);

    /// <summary>Writes to <see cref="Output"/> in UTF-8, without a buffer.</summary>
    public TextWriter Out { get; } = TextWriter.Synchronized(new StreamWriter(Output) { AutoFlush = true });
}
