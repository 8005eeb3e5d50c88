namespace RaftMQ.Http.Pipeline.Input;

/// <summary>
/// Endpoint metadata: checks a query against the handler's parameters and their data annotations, before ASP.NET binds them. An
/// unknown parameter is refused, because a mistyped condition such as <c>ifEmpty</c> would otherwise be ignored, and the request
/// would delete data.
/// </summary>
internal sealed class QueryCheck
{
    private static readonly string[] Flags = ["true", "false"];

    private FieldRule[]? _ofHandler;

    /// <exception cref="ProblemException">A parameter is unknown, is there twice, or has a wrong value.</exception>
    public static Task HandleAsync(HttpContext context, RequestDelegate next)
    {
        if (context.Request.QueryString.HasValue && context.GetEndpoint() is RouteEndpoint route)
        {
            route.Metadata.GetMetadata<QueryCheck>()?.Require(context.Request, route);
        }

        return next(context);
    }

    private static FieldRule[] RulesOfHandler(RouteEndpoint route) =>
    [
        .. from parameter in route.Metadata.GetRequiredMetadata<MethodInfo>().GetParameters()
           let type = Nullable.GetUnderlyingType(parameter.ParameterType) ?? parameter.ParameterType
           where (type.IsPrimitive || type == typeof(string)) && route.RoutePattern.GetParameter(parameter.Name!) is null
           select FieldRule.Of(parameter.Name!, type, parameter),
    ];

    private static void RequireValue(FieldRule rule, string text)
    {
        if (rule.Kind == FieldKind.Number)
        {
            bool isWhole = long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number);
            rule.RequireNumber("parameter", isWhole ? number : null);
        }
        else
        {
            (rule.Kind == FieldKind.Flag ? rule with { Words = Flags } : rule).RequireText("parameter", text);
        }
    }

    private void Require(HttpRequest request, RouteEndpoint route)
    {
        FieldRule[] rules =
        [
            .. _ofHandler ??= RulesOfHandler(route),
            .. ExtraParameters.Of(route.Metadata).Where(extra => extra.AppliesTo(request)).SelectMany(extra => extra.Rules.Value),
        ];
        foreach ((string name, StringValues values) in request.Query)
        {
            FieldRule rule = Array.Find(rules, rule => rule.Name == name) ?? throw FieldRule.Refused(
                name, Reason.UnknownField, $"there is no parameter \"{name}\"",
                rules.Length == 0 ? "this request takes no parameters"
                    : $"the parameters are {string.Join(", ", rules.Select(each => each.Name))}");
            if (values.Count != 1)
            {
                throw FieldRule.Refused(
                    name, Reason.BadValue, $"the parameter \"{name}\" is there {values.Count} times", "send it once");
            }

            RequireValue(rule, values[0]!);
        }
    }
}

/// <summary>Endpoint metadata: query parameters that are not parameters of the handler.</summary>
/// <param name="AppliesTo">Whether a request may have the parameters.</param>
internal sealed record ExtraParameters(Lazy<FieldRule[]> Rules, Func<HttpRequest, bool> AppliesTo)
{
    public static ExtraParameters VirtualHost { get; } = new(
        new([new FieldRule(RoutePaths.VirtualHost, FieldKind.Text) { Description = "The virtual host.", Default = "/" }]),
        _ => true);

    /// <summary>Returns the extra parameters of an endpoint: first those of the route, then those of its route group.</summary>
    public static IEnumerable<ExtraParameters> Of(IEnumerable<object> metadata) => metadata.OfType<ExtraParameters>().Reverse();
}
