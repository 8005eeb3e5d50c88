using System.Text.Json.Serialization;

namespace RaftMQ.Broker.Input;

/// <summary>Checks JSON against the rules of a record, and deserializes it.</summary>
public static class RecordBinder
{
    private static readonly JsonSerializerOptions Options = new(RecordJson.Options) { Converters = { new UnpooledStrings() } };

    /// <param name="place">The name of the value in error messages, for example "the body".</param>
    /// <exception cref="ProblemException">The value breaks a rule.</exception>
    public static T Bind<T>(JsonElement json, string place, string example)
    {
        try
        {
            new Check(example).RequireObject(json, place, FieldRule.FieldsOf(typeof(T)));
            return json.Deserialize(Options.GetTypeInfo<T>())!;
        }
        catch (Exception wrong) when (wrong is JsonException or InvalidOperationException)
        {
            // The parser accepts invalid UTF-8 and half of a surrogate pair ("\ud800"). Only decoding a string refuses them.
            throw BoundedJson.NotUnicode(example);
        }
    }

    public static ProblemException Missing(string field, string example) =>
        FieldRule.Refused(field, Reason.MissingField, $"the field \"{field}\" is missing", $"send {example}");

    private static ProblemException WrongType(string? field, string place, JsonElement value, string due, string example) =>
        FieldRule.Refused(field, Reason.WrongType, $"{place} is {JsonKind.Describe(value)}", $"it must be {due}: {example}");

    private readonly struct Check(string example)
    {
        public void RequireObject(JsonElement json, string place, IReadOnlyList<FieldRule> rules)
        {
            if (json.ValueKind != JsonValueKind.Object)
            {
                throw WrongType(null, place, json, "an object", example);
            }

            var values = new JsonElement[rules.Count];
            foreach (JsonProperty field in json.EnumerateObject())
            {
                string name = field.Name;
                int index = IndexOf(rules, name);
                values[index] = values[index].ValueKind == JsonValueKind.Undefined ? field.Value : throw FieldRule.Refused(
                    name, Reason.BadJson, $"the field \"{name}\" is there twice", $"send it once: {example}");
            }

            for (int i = 0; i < values.Length; i++)
            {
                if (values[i].ValueKind != JsonValueKind.Undefined)
                {
                    RequireValue(values[i], rules[i], null);
                }
                else if (rules[i].IsRequired)
                {
                    throw Missing(rules[i].Name, example);
                }
            }
        }

        private static int IndexOf(IReadOnlyList<FieldRule> rules, string name)
        {
            for (int i = 0; i < rules.Count; i++)
            {
                if (rules[i].Name == name)
                {
                    return i;
                }
            }

            string known = string.Join(", ", rules.Select(rule => rule.Name));
            throw FieldRule.Refused(name, Reason.UnknownField, $"there is no field \"{name}\"", $"the fields are {known}");
        }

        /// <param name="element">
        /// The path of a list element, for example <c>messages[3]</c>; null if the value is a field.
        /// </param>
        private void RequireValue(JsonElement value, FieldRule rule, string? element)
        {
            switch (rule.Kind, value.ValueKind)
            {
                case (_, JsonValueKind.Null) when rule.AcceptsNull:
                case (FieldKind.Flag, JsonValueKind.True or JsonValueKind.False):
                case (FieldKind.NumberOrText, JsonValueKind.Number):
                case (FieldKind.Payload, JsonValueKind.String):
                case (FieldKind.Body, not JsonValueKind.Null):
                case (FieldKind.Headers, JsonValueKind.Object):
                    break;
                case (FieldKind.Number, JsonValueKind.Number):
                    rule.RequireNumber("field", value.TryGetInt64(out long number) ? number : null);
                    break;
                case (FieldKind.Text or FieldKind.NumberOrText, JsonValueKind.String):
                    rule.RequireText("field", new Utf8String(BoundedJson.Utf8Of(value)));
                    break;
                case (FieldKind.Object, _):
                    RequireObject(value, element ?? $"\"{rule.Name}\"", rule.Fields);
                    break;
                case (FieldKind.List, JsonValueKind.Array):
                    RequireList(value, rule);
                    break;
                default:
                    throw WrongType(rule.Name, element ?? $"the field \"{rule.Name}\"", value, Describe(rule.Kind), example);
            }
        }

        private void RequireList(JsonElement list, FieldRule rule)
        {
            int count = list.GetArrayLength();
            if (count < rule.Min || count > rule.Max)
            {
                string advice = $"{rule.Min} to {rule.Max} are allowed";
                throw FieldRule.Refused(rule.Name, Reason.BadValue, $"the list \"{rule.Name}\" has {count} elements", advice);
            }

            int index = 0;
            foreach (JsonElement element in list.EnumerateArray())
            {
                RequireValue(element, rule.Element!, $"{rule.Name}[{index++}]");
            }
        }

        private static string Describe(FieldKind kind) => kind switch
        {
            FieldKind.Number => "a number",
            FieldKind.NumberOrText => "a number or a string",
            FieldKind.Flag => "true or false",
            FieldKind.Text or FieldKind.Payload => "a string",
            FieldKind.Body => "a string, or any other JSON value except null",
            FieldKind.Headers or FieldKind.Object => "an object",
            FieldKind.List => "a list",
            _ => throw new ArgumentOutOfRangeException(nameof(kind)),
        };
    }

    /// <summary>
    /// Reads strings without pooled buffers. The default converter would leave a buffer as large as the longest escaped string in
    /// the shared pool.
    /// </summary>
    private sealed class UnpooledStrings : JsonConverter<string>
    {
        public override string Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            Utf8String.Read(ref reader).ToString();

        public override string ReadAsPropertyName(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            reader.GetString()!;

        public override void Write(Utf8JsonWriter writer, string value, JsonSerializerOptions options) =>
            writer.WriteStringValue(value);
    }
}
