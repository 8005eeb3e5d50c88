namespace RaftMQ.Http.Pipeline;

/// <summary>
/// Limits the number of large responses in memory. A request over the limit waits and is never refused. Waiting users are served
/// in turn.
/// </summary>
internal sealed class ListGate(HttpOptions options, TimeProvider clock)
{
    private readonly Turns _places = new(options.MaxLists, (options.MaxLists + 1) / 2);

    /// <summary>
    /// Waits until the request may hold a large response in memory (a <see cref="ListPlace"/>). Does nothing if the request has a
    /// place already. Call this method before the response begins.
    /// </summary>
    public async Task EnterAsync(HttpContext context)
    {
        if (context.Features.Get<ListPlace>() is null)
        {
            string user = context.Caller().Login.User;
            await _places.EnterAsync(user, context.RequestAborted);
            ListPlace.Attach(context, _places, user, options.SlowClientTimeout, clock);
        }
    }
}
