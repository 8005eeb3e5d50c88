namespace RaftMQ.Server.Configuration;

/// <summary>The configuration is invalid.</summary>
/// <param name="place">The key or the environment variable; empty if the error concerns the whole file.</param>
/// <param name="reason">What is wrong, and what to write instead.</param>
internal sealed class ConfigurationException(string place, string reason)
    : CommandFailedException(ExitCode.Configuration, place.Length == 0 ? reason : $"{place}: {reason}");
