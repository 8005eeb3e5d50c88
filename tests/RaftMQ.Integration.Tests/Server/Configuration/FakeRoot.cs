using RaftMQ.Server.Configuration;

namespace RaftMQ.Integration.Tests.Server.Configuration;

/// <summary>A temporary folder that stands for the file system of a container.</summary>
internal sealed class FakeRoot : IDisposable
{
    public const string Container = "RAFTMQ_CONTAINER=true";

    public const string ImagePlugins = "enabled_plugins";

    public const string ImageDefaults = "conf.d/10-defaults.conf";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("raftmq-test-");

    public string PathOf(string path) => Path.Combine(_folder.FullName, path);

    /// <summary>Writes a file. In its text, <c>ROOT</c> stands for this folder.</summary>
    public void Write(string path, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(PathOf(path))!);
        File.WriteAllText(PathOf(path), Rooted(text));
    }

    /// <summary>Copies a file that the image has in <c>/etc/rabbitmq</c>.</summary>
    public FakeRoot With(string fileOfImage)
    {
        Write($"etc/rabbitmq/{fileOfImage}", File.ReadAllText(Path.Combine(ReferencePages.Root(), "deploy/image", fileOfImage)));
        return this;
    }

    /// <summary>Loads the configuration of a node without a file. A variable has the form <c>NAME=value</c>.</summary>
    public LoadedConfiguration Load(params string[] variables) => LoadFile(null, variables);

    public LoadedConfiguration LoadFile(string? path, params string[] variables) => ServeConfigurationLoader.Load(
        path is null ? null : PathOf(path),
        variables.Select(each => Rooted(each).Split('=', 2)).ToDictionary(parts => parts[0], parts => parts[1]),
        root: _folder.FullName);

    public void Dispose() => _folder.Delete(recursive: true);

    private string Rooted(string text) => text.Replace("ROOT", _folder.FullName, StringComparison.Ordinal);
}
