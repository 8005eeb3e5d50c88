namespace RaftMQ.Queues.Entries;

/// <summary>
/// Values of settings or limits, keyed by enum number. Entries and snapshots store (number, value) pairs in ascending order,
/// terminated by a 0. So a new setting or limit needs no new format.
/// </summary>
internal sealed class NumberedValues : SortedList<byte, long?>
{
    /// <summary>Sets a value that a client has chosen.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is outside the range.</exception>
    public void Set(byte number, long? value, ValueRange range)
    {
        if (!range.Contains(value))
        {
            throw new ArgumentOutOfRangeException(nameof(value), value, $"the value must be in {range}");
        }

        this[number] = value;
    }

    public void Write(PayloadWriter writer)
    {
        foreach ((byte number, long? value) in this)
        {
            writer.Byte(number);
            writer.Number(value + 1 ?? 0);
        }

        writer.Byte(0);
    }

    /// <param name="rangeOf">Returns the allowed range for the setting or limit with the given enum number.</param>
    public static NumberedValues Read(ref PayloadReader reader, Func<byte, ValueRange> rangeOf)
    {
        var values = new NumberedValues();
        byte last = 0;
        while (reader.Byte() is not 0 and var number)
        {
            long encoded = reader.Number(long.MaxValue);
            long? value = encoded == 0 ? null : encoded - 1;
            reader.Require(number > last && rangeOf(number).Contains(value));
            if (reader.IsValid)
            {
                values.Add(number, value);
                last = number;
            }
        }

        return values;
    }
}
