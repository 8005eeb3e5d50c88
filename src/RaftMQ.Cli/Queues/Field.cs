namespace RaftMQ.Cli.Queues;

/// <summary>
/// A field of a request that has an option of the same name: <c>maxFailures</c> is set with <c>--max-failures</c>. The cluster
/// checks the values.
/// </summary>
internal sealed class Field
{
    public const string None = "none";

    private readonly Func<OptionResult, JsonNode?> _read;

    private Field(string name, Option option, Func<OptionResult, JsonNode?> read) => (Name, Option, _read) = (name, option, read);

    /// <summary>The name in the API.</summary>
    public string Name { get; }

    public Option Option { get; }

    /// <summary>A field with a whole number.</summary>
    /// <param name="mayBeNone">Whether the value can be <c>null</c>.</param>
    public static Field Number(string name, string description, bool mayBeNone = false)
    {
        var field = new Field(name, OptionOf(name, description, "N", mayBeNone), given => NumberOf(TextOf(given)));
        field.Option.Validators.Add(result =>
        {
            if (result.Tokens is [{ Value: var text }] && NumberOf(text) is null && !(mayBeNone && text == None))
            {
                result.AddError($"{field.Option.Name} is a whole number{(mayBeNone ? $", or {None}" : "")}, not \"{text}\"");
            }
        });
        return field;
    }

    /// <summary>A field with a text.</summary>
    /// <param name="value">The name of the value in the help, or the possible values.</param>
    /// <param name="mayBeNone">Whether the value can be <c>null</c>.</param>
    public static Field Text(string name, string description, string value, bool mayBeNone = false) => new(
        name, OptionOf(name, description, value, mayBeNone),
        given => TextOf(given) is var text && mayBeNone && text == None ? null : text);

    public static Field Flag(string name, string description) =>
        new(name, new Option<bool>(OptionNameOf(name)) { Description = description }, given => given.GetValueOrDefault<bool>());

    /// <summary>The option for a field, for example <c>--max-failures</c>.</summary>
    public static string OptionNameOf(string field) => $"--{TitleOf(field)}";

    /// <summary>The name of a field in tables, for example <c>max-failures</c>.</summary>
    public static string TitleOf(string field) => JsonNamingPolicy.KebabCaseLower.ConvertName(field);

    /// <summary>Adds the value to a request, if the command line has the option.</summary>
    public void AddTo(JsonObject request, ParseResult arguments)
    {
        if (arguments.GetResult(Option) is { Implicit: false } given)
        {
            request[Name] = _read(given);
        }
    }

    private static Option<string> OptionOf(string name, string description, string value, bool mayBeNone) =>
        new(OptionNameOf(name)) { Description = description, HelpName = mayBeNone ? $"{value}|{None}" : value };

    private static string TextOf(OptionResult given) => given.GetValueOrDefault<string>()!;

    private static long? NumberOf(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long number) ? number : null;
}
