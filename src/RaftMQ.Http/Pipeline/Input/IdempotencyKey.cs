namespace RaftMQ.Http.Pipeline.Input;

/// <summary>A handler's parameter for the header <c>Idempotency-Key</c>, by which the cluster recognises a retry.</summary>
/// <param name="Text">Null if the request has no key.</param>
internal sealed record IdempotencyKey(string? Text)
{
    private static readonly IdempotencyKey None = new(Text: null);

    public static ValueTask<IdempotencyKey?> BindAsync(HttpContext context) => new(Of(context));

    /// <exception cref="ProblemException">The header is malformed.</exception>
    public static IdempotencyKey Of(HttpContext context)
    {
        if (!context.Request.Headers.TryGetValue(HeaderNames.IdempotencyKey, out StringValues values))
        {
            return None;
        }

        string text = values[0] ?? "";
        int wrong = text.AsSpan().IndexOfAnyExceptInRange('!', '~');
        string? fault = text switch
        {
            _ when values.Count != 1 => $"the header appears {values.Count} times",
            { Length: 0 or > FieldBounds.MaxTextBytes } => $"it has {text.Length} characters",
            _ when wrong >= 0 => $"it holds {(text[wrong] == ' ' ? "a space" : $"U+{(int)text[wrong]:X4}")}",
            _ => null,
        };
        return fault is null ? new IdempotencyKey(text)
            : throw new ProblemException(new Problem(Reason.BadIdempotencyKey, fault));
    }
}
