namespace RaftMQ.Broker.Input;

/// <summary>
/// Reads every text file that a user gives to a node or a command. A file is UTF-8, or has the byte order mark of UTF-8, UTF-16
/// or UTF-32. Its lines may end with LF, CRLF or CR, and the result has only LF.
/// </summary>
/// <param name="name">The file or the stream, for error messages.</param>
public sealed class TextFile(Stream input, string name) : IDisposable
{
    /// <summary>The usual limit. The certificates of all public authorities together need a quarter of it.</summary>
    public const int SmallFileCharacters = 1024 * 1024;

    private const int MaxSecretCharacters = 1_023;

    /// <summary>
    /// What the decoder makes of invalid bytes. An exception would not tell their line, and a valid file may have the usual
    /// replacement character. Unicode reserves this value for such internal uses.
    /// </summary>
    private const char Invalid = '\uFFFF';

    /// <summary>More than a pipe holds. A reader waits for further input after a read that has filled its buffer.</summary>
    private const int BufferBytes = 80_000;

    private static readonly Encoding Utf8WithMarks =
        Encoding.GetEncoding("utf-8", EncoderFallback.ExceptionFallback, new DecoderReplacementFallback($"{Invalid}"));

    private readonly StreamReader _reader = new(input, Utf8WithMarks, true, BufferBytes, leaveOpen: true);
    private readonly char[] _buffer = new char[BufferBytes + 1];
    private long _line = 1;
    private bool _isAfterReturn;
    private bool _allowsInvalid;

    /// <summary>Reads a whole file. It may be a pipe.</summary>
    /// <exception cref="TextFileException">The file cannot be read, is too large, or is no text.</exception>
    public static string Read(string path, int maxCharacters = SmallFileCharacters)
    {
        using Stream file = Open(path);
        return Read(file, path, maxCharacters);
    }

    /// <inheritdoc cref="Read(string, int)"/>
    public static string Read(Stream input, string name, int maxCharacters = SmallFileCharacters)
    {
        using var file = new TextFile(input, name);
        return file.ReadToEnd(maxCharacters);
    }

    /// <summary>
    /// Reads a file with certificates or keys. Any bytes may stand outside its blocks (RFC 7468, section 2). For example,
    /// <c>openssl pkcs12</c> writes a name in Latin-1 there.
    /// </summary>
    /// <exception cref="TextFileException">The file cannot be read, is too large, or is binary and has no block.</exception>
    public static string ReadPem(string path)
    {
        using Stream input = Open(path);
        using var file = new TextFile(input, path) { _allowsInvalid = true };
        string text = file.ReadToEnd(SmallFileCharacters);
        if (text.AsSpan().ContainsAny('\0', Invalid) && !text.Contains("-----BEGIN ", StringComparison.Ordinal))
        {
            throw new TextFileException(
                $"{path} is not in PEM format; convert it with `openssl x509 -inform DER` (a certificate), "
                + "`openssl pkey` (a key) or `openssl pkcs12 -noenc` (a .pfx file)");
        }

        return text;
    }

    /// <summary>Reads a password or a passphrase: the first line of a file, without its end. The rest need not be text.</summary>
    /// <exception cref="TextFileException">The file cannot be read, or the line is empty, too long or no text.</exception>
    public static string ReadSecret(string path)
    {
        using Stream input = Open(path);
        using var file = new TextFile(input, path);
        string line = "";
        while (!line.EndsWith('\n') && line.Length <= MaxSecretCharacters && file.ReadPart(endsWithLine: true) is { } part)
        {
            line += part;
        }

        line = line.TrimEnd('\n');
        return line.Length is > 0 and <= MaxSecretCharacters ? line : throw new TextFileException(
            $"the first line of {path} is {(line.Length == 0 ? "empty" : "too long")}; write the password or passphrase there");
    }

    /// <exception cref="TextFileException">The file cannot be opened.</exception>
    public static Stream Open(string path)
    {
        try
        {
            return File.OpenRead(path);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw Unreadable(path, failure);
        }
    }

    /// <summary>Waits for input, and returns the text that has arrived; null at the end.</summary>
    /// <exception cref="TextFileException">The input cannot be read, or is no text.</exception>
    public string? ReadPart() => ReadPart(endsWithLine: false);

    public void Dispose() => _reader.Dispose();

    private string ReadToEnd(int maxCharacters)
    {
        var text = new StringBuilder();
        while (ReadPart() is { } part)
        {
            if (text.Append(part).Length > maxCharacters)
            {
                throw new TextFileException($"{name} has more than {maxCharacters} characters; is it the right file?");
            }
        }

        return text.ToString();
    }

    /// <param name="endsWithLine">Whether to drop what follows the first end of a line.</param>
    private string? ReadPart(bool endsWithLine)
    {
        int count;
        try
        {
            count = _reader.Read(_buffer);
        }
        catch (IOException failure)
        {
            throw Unreadable(name, failure);
        }

        if (count == 0)
        {
            return null;
        }

        // ReplaceLineEndings would also replace U+2028 and others, which JSON allows in a string.
        int start = _isAfterReturn && _buffer[0] == '\n' ? 1 : 0;
        _isAfterReturn = _buffer[count - 1] == '\r';
        string text = new string(_buffer, start, count - start)
            .Replace("\r\n", "\n", StringComparison.Ordinal)
            .Replace('\r', '\n');
        if (endsWithLine && text.IndexOf('\n', StringComparison.Ordinal) is >= 0 and var end)
        {
            text = text[..(end + 1)];
        }

        // After a byte order mark of UTF-16, the reader has chosen a decoder with the usual replacement. Without that mark,
        // UTF-16 looks like UTF-8 with zeros.
        int wrong = text.AsSpan().IndexOfAny('\0', _reader.CurrentEncoding == Utf8WithMarks ? Invalid : '\uFFFD');
        _line += text.AsSpan(0, wrong < 0 ? text.Length : wrong).Count('\n');
        return wrong < 0 || _allowsInvalid ? text
            : throw new TextFileException($"line {_line} of {name} is not valid text; save it as UTF-8");
    }

    private static TextFileException Unreadable(string path, Exception failure)
    {
        string text = failure switch
        {
            ArgumentException => $"\"{path}\" is not the name of a file",
            FileNotFoundException or DirectoryNotFoundException => $"there is no file {path}",
            _ when Directory.Exists(path) => $"{path} is a folder, not a file",
            UnauthorizedAccessException => $"the user {Environment.UserName} may not read {path}",
            _ => $"{path} cannot be read: {failure.Message.TrimEnd('.')}",
        };
        return new TextFileException(text, failure);
    }
}

/// <summary>A text file cannot be used. The message names the file, and quotes nothing of it.</summary>
public sealed class TextFileException(string message, Exception? cause = null) : IOException(message, cause)
{
    public bool IsMissing => InnerException is FileNotFoundException or DirectoryNotFoundException;
}
