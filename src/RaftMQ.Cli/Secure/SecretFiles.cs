namespace RaftMQ.Cli.Secure;

/// <summary>Writes files that only their owner can read.</summary>
internal static class SecretFiles
{
    private const UnixFileMode OwnerFile = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const string Unfinished = ".part";

    public static void CreateFolder(string folder)
    {
        if (OperatingSystem.IsWindows())
        {
            WindowsAccess.CreatePrivateFolder(folder);
        }
        else if (!Directory.Exists(folder))
        {
            // Create each parent separately, because .NET sets the file mode only on the last folder of the path.
            CreateFolder(Path.GetDirectoryName(Path.GetFullPath(folder))!);
            Directory.CreateDirectory(folder, OwnerFile | UnixFileMode.UserExecute);
        }
    }

    /// <summary>
    /// Creates or replaces files. All files are first written under temporary names, and then renamed in the given order.
    /// </summary>
    public static void Write(string folder, params (string Name, string Text)[] files)
    {
        CreateFolder(folder);
        try
        {
            Array.ForEach(files, file => File.Delete(Path.Combine(folder, file.Name + Unfinished)));
            Array.ForEach(files, file => WriteNew(Path.Combine(folder, file.Name + Unfinished), file.Text));
            foreach ((string name, _) in files)
            {
                File.Move(Path.Combine(folder, name + Unfinished), Path.Combine(folder, name), overwrite: true);
            }
        }
        finally
        {
            Array.ForEach(files, file => File.Delete(Path.Combine(folder, file.Name + Unfinished)));
        }
    }

    /// <summary>Creates a file that must not exist.</summary>
    public static void WriteNew(string path, string text)
    {
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (OperatingSystem.IsWindows())
        {
            options.Share = FileShare.None;
        }
        else
        {
            options.UnixCreateMode = OwnerFile;
        }

        using FileStream file = WindowsAccess.CreatePrivateFile(path, options);
        file.Write(Encoding.UTF8.GetBytes(text));
        file.Flush(flushToDisk: true);
    }
}
