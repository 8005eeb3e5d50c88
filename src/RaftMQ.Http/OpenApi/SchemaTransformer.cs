namespace RaftMQ.Http.OpenApi;

/// <summary>Adds to the schemas what ASP.NET does not infer: fields from tables, allowed words, and the rules for null.</summary>
internal sealed class SchemaTransformer : IOpenApiSchemaTransformer
{
    /// <summary>The name of a schema in the components; null to repeat the schema at each use.</summary>
    public static string? ReferenceIdOf(JsonTypeInfo type) => FieldRule.FieldsOfTable(type.Type) is not null ? type.Type.Name
        : type.Kind == JsonTypeInfoKind.Object ? OpenApiOptions.CreateDefaultSchemaReferenceId(type)
        : null;

    public static IList<JsonNode> EnumOf(IEnumerable<string> words) => [.. words.Select(word => (JsonNode)word)];

    /// <param name="rule">The rule of a number, a flag or a text.</param>
    public static OpenApiSchema SchemaOf(FieldRule rule)
    {
        bool isNumber = rule.Kind == FieldKind.Number;
        JsonSchemaType type = isNumber ? JsonSchemaType.Integer
            : rule.Kind == FieldKind.Flag ? JsonSchemaType.Boolean : JsonSchemaType.String;
        return new OpenApiSchema
        {
            Type = rule.AcceptsNull ? type | JsonSchemaType.Null : type,
            Description = rule.Description,
            Minimum = isNumber ? rule.Min.ToString(CultureInfo.InvariantCulture) : null,
            Maximum = isNumber ? rule.Max.ToString(CultureInfo.InvariantCulture) : null,
            MaxLength = rule is { Kind: FieldKind.Text, Max: <= int.MaxValue } ? (int)rule.Max : null,
            Enum = rule.Words.Count > 0 ? EnumOf(rule.Words) : null,
            Default = rule.Default switch
            {
                null => rule.AcceptsNull ? JsonNullSentinel.JsonNull : null,
                bool flag => (JsonNode)flag,
                string text => text,
                var number => Convert.ToInt64(number, CultureInfo.InvariantCulture),
            },
        };
    }

    public Task TransformAsync(OpenApiSchema schema, OpenApiSchemaTransformerContext context, CancellationToken cancellationToken)
    {
        Type type = Nullable.GetUnderlyingType(context.JsonTypeInfo.Type) ?? context.JsonTypeInfo.Type;
        if (FieldRule.FieldsOfTable(type) is { } fields)
        {
            schema.Properties = fields.ToDictionary(field => field.Name, IOpenApiSchema (field) => SchemaOf(field));
            (schema.AdditionalProperties, schema.AdditionalPropertiesAllowed) = (null, false);
        }
        else if (type.IsDefined(typeof(ExampleAttribute), inherit: false) || type.IsAssignableTo(typeof(MessageRequest))
            || type.IsAssignableTo(typeof(SettleMessagesRequest)))
        {
            schema.AdditionalPropertiesAllowed = false;
        }
        else if (type == typeof(JsonValue))
        {
            schema.Type = JsonSchemaType.Integer | JsonSchemaType.String;
        }
        else if (type == typeof(Utf8String) || type == typeof(JsonElement))
        {
            schema.Type = type == typeof(Utf8String) ? JsonSchemaType.String : JsonSchemaType.Object;
        }

        if (context.JsonPropertyInfo is { } property)
        {
            DescribeProperty(schema, property);
        }

        return Task.CompletedTask;
    }

    private static void DescribeProperty(OpenApiSchema schema, JsonPropertyInfo property)
    {
        object[] attributes = property.AttributeProvider?.GetCustomAttributes(inherit: true) ?? [];
        if (attributes.OfType<AllowedValuesAttribute>().FirstOrDefault() is { } words)
        {
            (schema.Items as OpenApiSchema ?? schema).Enum = EnumOf(words.Values.Cast<string>());
        }
        else if (property.DeclaringType == typeof(ProblemResponse) && property.Name == "code")
        {
            schema.Enum = EnumOf(Reason.All.Select(reason => reason.Token));
        }

        // Remove null from the schema of an optional field: the JSON omits the field instead of sending null.
        if (property.ShouldSerialize is not null && !RecordJson.IsRequired(property)
            && !attributes.OfType<AcceptsNullAttribute>().Any())
        {
            schema.Type &= ~JsonSchemaType.Null;
            schema.Default = schema.Default.IsJsonNullSentinel() ? null : schema.Default;
        }
    }
}
