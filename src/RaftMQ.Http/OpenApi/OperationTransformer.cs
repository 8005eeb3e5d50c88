namespace RaftMQ.Http.OpenApi;

/// <summary>
/// Adds to each OpenAPI operation the parts that the middleware handles, and that the handler therefore does not declare.
/// </summary>
internal sealed class OperationTransformer : IOpenApiOperationTransformer
{
    /// <summary>The descriptions of path parameters that many routes share. The handlers' comments do not repeat them.</summary>
    private static readonly Dictionary<string, string> Names = new()
    {
        ["queue"] = "The name of the queue, 1 to 255 bytes.",
        ["exchange"] = "The name of the exchange, 1 to 255 bytes.",
        ["policy"] = "The name of the policy, 1 to 255 bytes.",
        ["entry"] = "The id of an entry of the trash.",
        ["handle"] = "A handle, the broker's id, or the message's own id. For a change, only one message may have the id.",
        ["reader"] = "The name of a reader of the stream, 1 to 255 bytes.",
        ["user"] = "The name of the user, 1 to 255 bytes.",
        ["vhost"] = "The name of the virtual host, 1 to 255 bytes; / is %2F.",
    };

    public async Task TransformAsync(
        OpenApiOperation operation, OpenApiOperationTransformerContext context, CancellationToken cancellationToken)
    {
        IList<object> metadata = context.Description.ActionDescriptor.EndpointMetadata;
        MethodInfo handler = metadata.OfType<MethodInfo>().First();
        operation.OperationId =
            JsonNamingPolicy.CamelCase.ConvertName(handler.Name.Replace("Async", "", StringComparison.Ordinal));
        DescribeParameters(operation, handler, metadata);
        if (operation.RequestBody is OpenApiRequestBody body)
        {
            DescribeBody(body, metadata.OfType<IAcceptsMetadata>().Last().RequestType!);
        }

        operation.Responses!.Remove($"{DocumentGenerator.ErrorStatus}", out IOpenApiResponse? error);
        error!.Description = "The request was refused, or its outcome is unknown. The header RaftMQ-Reason has the code.";
        operation.Responses["default"] = error;
        if (metadata.OfType<Requirement>().Last().Role is null)
        {
            operation.Security = [[]];
        }

        if (DryRun.IsAllowedBy(metadata))
        {
            OpenApiSchema preview = await context.GetOrCreateSchemaAsync(typeof(PreviewResponse), null, cancellationToken);
            context.Document!.AddComponent(nameof(PreviewResponse), preview);
            operation.Responses["200"].Content![PreviewResponse.MediaType] =
                new OpenApiMediaType { Schema = new OpenApiSchemaReference(nameof(PreviewResponse), context.Document) };
        }
    }

    private static void DescribeParameters(OpenApiOperation operation, MethodInfo handler, IList<object> metadata)
    {
        IList<IOpenApiParameter> parameters = operation.Parameters ??= [];
        foreach (OpenApiParameter parameter in parameters.Cast<OpenApiParameter>())
        {
            parameter.Required = parameter.In == ParameterLocation.Path;
            parameter.Description ??= Names.GetValueOrDefault(parameter.Name!);
            ParameterInfo declared = handler.GetParameters().Single(each => each.Name == parameter.Name);
            if (declared.GetCustomAttribute<AllowedValuesAttribute>() is { } words)
            {
                ((OpenApiSchema)parameter.Schema!).Enum = SchemaTransformer.EnumOf(words.Values.Cast<string>());
            }
        }

        foreach (FieldRule rule in ExtraParameters.Of(metadata).SelectMany(extra => extra.Rules.Value))
        {
            parameters.Add(new OpenApiParameter
            {
                Name = rule.Name,
                In = ParameterLocation.Query,
                Description = rule.Description,
                Schema = SchemaTransformer.SchemaOf(rule with { Description = null }),
            });
        }

        if (handler.GetParameters().Any(parameter => parameter.ParameterType == typeof(IdempotencyKey)))
        {
            parameters.Add(new OpenApiParameter
            {
                Name = HeaderNames.IdempotencyKey,
                In = ParameterLocation.Header,
                Description = "A retry with the same key gets the result of the first request.",
                Schema = new OpenApiSchema { Type = JsonSchemaType.String, MinLength = 1, MaxLength = FieldBounds.MaxTextBytes },
            });
        }
    }

    private static void DescribeBody(OpenApiRequestBody body, Type type)
    {
        bool isMessage = type.IsAssignableTo(typeof(MessageRequest));
        body.Required = isMessage || FieldRule.FieldsOf(type).Any(field => field.IsRequired);
        if (type.GetCustomAttribute<ExampleAttribute>() is { } example)
        {
            ((OpenApiMediaType)body.Content![MediaType.Json]).Example = JsonNode.Parse(example.Json);
        }

        if (isMessage)
        {
            const string Raw = "The payload itself. Its Content-Type becomes contentType, and each header RaftMQ-Header-NAME "
                + "becomes a header of the message.";
            body.Content!["*/*"] = new OpenApiMediaType { Schema = new OpenApiSchema { Description = Raw } };
        }
    }
}
