using System.Reflection;

namespace RaftMQ.Server;

internal static class ProgramVersion
{
    /// <summary>The version number, for example <c>0.1.0</c>, without the commit hash that the build appends.</summary>
    public static string Number { get; } =
        typeof(ProgramVersion).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion.Split(
            '+')[0];
}
