using RaftMQ.Server.Configuration;

namespace RaftMQ.Testing.Processes;

/// <summary>A configuration file in a temporary folder.</summary>
internal sealed class ConfigurationFile : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("raftmq-test-");

    public ConfigurationFile(string content)
    {
        Path = System.IO.Path.Combine(_folder.FullName, "config.json");
        File.WriteAllText(Path, content);
    }

    public string Path { get; }

    public string Folder => _folder.FullName;

    public LoadedConfiguration Load(params (string Name, string Value)[] environment) =>
        ServeConfigurationLoader.Load(Path, environment.ToDictionary(variable => variable.Name, variable => variable.Value));

    public void Dispose() => _folder.Delete(recursive: true);
}
