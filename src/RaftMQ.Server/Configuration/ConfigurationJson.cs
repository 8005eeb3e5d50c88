namespace RaftMQ.Server.Configuration;

/// <summary>Reads the configuration file of <c>raftmq serve</c> or of <c>raftmq classroom</c>.</summary>
internal static class ConfigurationJson
{
    private const int MaxFileBytes = 1024 * 1024;

    /// <summary>Runs a step, and adds the name of the file to its error.</summary>
    /// <param name="path">Null if there is no file.</param>
    public static T InFile<T>(string? path, Func<T> step)
    {
        try
        {
            return step();
        }
        catch (ConfigurationException wrong) when (path is not null)
        {
            throw new ConfigurationException(Path.GetFileName(path), wrong.Message);
        }
    }

    /// <summary>Reads a file. The file may be a pipe, which has no length.</summary>
    /// <exception cref="ConfigurationException">The file cannot be read, or is too large.</exception>
    public static byte[] ReadFile(string path)
    {
        try
        {
            using FileStream file = File.OpenRead(path);
            byte[] bytes = new byte[MaxFileBytes + 1];
            int length = file.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false);
            return length <= MaxFileBytes
                ? bytes[..length]
                : throw new ConfigurationException("", $"the file has more than {MaxFileBytes} bytes");
        }
        catch (Exception failure) when (failure is FileNotFoundException or DirectoryNotFoundException)
        {
            throw new ConfigurationException("", $"there is no such file: {Path.GetFullPath(path)}");
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new ConfigurationException("", $"the file cannot be read: {failure.Message}");
        }
    }

    /// <exception cref="ConfigurationException">The text is not JSON.</exception>
    public static JsonElement Parse(ReadOnlyMemory<byte> json, JsonDocumentOptions format = default)
    {
        try
        {
            // Some editors start a file with a byte order mark.
            using JsonDocument document = JsonDocument.Parse(json.Span.StartsWith("\uFEFF"u8) ? json[3..] : json, format);
            return document.RootElement.Clone();
        }
        catch (JsonException wrong)
        {
            throw new ConfigurationException(JsonErrors.Place(wrong), "this is not JSON: " + JsonErrors.Reason(wrong));
        }
    }
}
