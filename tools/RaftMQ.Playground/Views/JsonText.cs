using System.Globalization;
using System.Text;

namespace RaftMQ.Playground.Views;

/// <summary>
/// Writes JSON. System.Text.Json is not used, because its first call took a fifth of the time that the page needs to load.
/// </summary>
internal sealed class JsonText
{
    private readonly StringBuilder _text = new(4_096);

    /// <summary>Writes a property. If the name is null, writes an element of an array.</summary>
    public JsonText Number(string? name, long value) => Raw(name, value.ToString(CultureInfo.InvariantCulture));

    /// <inheritdoc cref="Number(string, long)"/>
    public JsonText Number(string? name, ulong value) => Number(name, (long)value);

    public JsonText Flag(string name, bool value) => Raw(name, value ? "true" : "false");

    /// <inheritdoc cref="Number(string, long)"/>
    public JsonText Text(string? name, string? value)
    {
        if (value is null)
        {
            return Raw(name, "null");
        }

        Raw(name, "\"");
        foreach (char character in value)
        {
            _ = character is < ' ' or '"' or '\\' ? _text.Append($"\\u{(int)character:x4}") : _text.Append(character);
        }

        _text.Append('"');
        return this;
    }

    public JsonText Object<T>(string? name, T? value, Action<JsonText, T> write)
        where T : class
    {
        if (value is null)
        {
            return Raw(name, "null");
        }

        write(Raw(name, "{"), value);
        _text.Append('}');
        return this;
    }

    public JsonText Array<T>(string? name, IEnumerable<T> items, Action<JsonText, T> write)
    {
        Raw(name, "[");
        foreach (T item in items)
        {
            write(this, item);
        }

        _text.Append(']');
        return this;
    }

    public JsonText Objects<T>(string? name, IEnumerable<T> items, Action<JsonText, T> write)
        where T : class => Array(name, items, (json, item) => json.Object(null, item, write));

    public override string ToString() => _text.ToString();

    private JsonText Raw(string? name, string value)
    {
        if (_text.Length > 0 && _text[^1] is not ('{' or '['))
        {
            _text.Append(',');
        }

        (name is null ? _text : _text.Append('"').Append(name).Append("\":")).Append(value);
        return this;
    }
}
