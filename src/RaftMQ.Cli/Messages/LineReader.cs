namespace RaftMQ.Cli.Messages;

/// <summary>
/// Reads lines in groups, as they arrive. Lines from a slow input are returned without waiting for a full group, and a long file
/// needs little memory.
/// </summary>
/// <param name="input">The lines, each ended by a line feed.</param>
internal sealed class LineReader(Stream input)
{
    /// <summary>The maximum number of lines in a group, and so of messages in one request.</summary>
    public const int MaxLines = 1_000;

    /// <summary>The maximum size of a line in bytes. No cluster accepts a larger message.</summary>
    private const int MaxLineBytes = 16 * 1024 * 1024;

    private byte[] _buffer = new byte[256 * 1024];
    private int _start;
    private int _end;
    private long _lines;
    private bool _isAtEnd;

    /// <summary>Returns the next lines; empty at the end. The memory of the lines is valid until the next call.</summary>
    /// <exception cref="CommandFailedException">A line is too long for a message.</exception>
    public async Task<IReadOnlyList<ReadOnlyMemory<byte>>> NextAsync(CancellationToken cancellation)
    {
        List<ReadOnlyMemory<byte>> lines = Split();
        while (lines.Count == 0 && !_isAtEnd)
        {
            MakeRoom();

            // WaitAsync makes the wait cancellable. The read itself cannot be cancelled if the input is a terminal.
            int count = await input.ReadAsync(_buffer.AsMemory(_end), cancellation).AsTask().WaitAsync(cancellation);
            (_end, _isAtEnd) = (_end + count, count == 0);
            lines = Split();
        }

        _lines += lines.Count;
        return lines;
    }

    private List<ReadOnlyMemory<byte>> Split()
    {
        var lines = new List<ReadOnlyMemory<byte>>();
        int length;
        while (lines.Count < MaxLines && (length = _buffer.AsSpan(_start, _end - _start).IndexOf((byte)'\n')) >= 0)
        {
            lines.Add(_buffer.AsMemory(_start, length));
            _start += length + 1;
        }

        if (_isAtEnd && lines.Count == 0 && _start < _end)
        {
            lines.Add(_buffer.AsMemory(_start, _end - _start));
            _start = _end;
        }

        return lines;
    }

    /// <summary>
    /// Makes room for the next read: moves the incomplete last line to the start of the buffer, and grows the buffer if
    /// necessary.
    /// </summary>
    private void MakeRoom()
    {
        int rest = _end - _start;
        if (rest > MaxLineBytes)
        {
            throw new CommandFailedException(
                ExitCode.Configuration,
                $"line {_lines + 1} is longer than {MaxLineBytes} bytes, the most that a message can have");
        }

        byte[] target = rest > _buffer.Length / 2 ? new byte[2 * _buffer.Length] : _buffer;
        _buffer.AsSpan(_start, rest).CopyTo(target);
        (_buffer, _start, _end) = (target, 0, rest);
    }
}
