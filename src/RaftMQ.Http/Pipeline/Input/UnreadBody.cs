namespace RaftMQ.Http.Pipeline.Input;

/// <summary>
/// Reads and discards the rest of a request body after the response is sent. Closing the connection while the client still sends
/// would reset the connection, and many clients would never read the error response.
/// </summary>
internal static class UnreadBody
{
    /// <summary>The connection is closed if the rest of a body takes longer.</summary>
    public static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(30);

    /// <summary>
    /// If a part of the request body has not arrived yet, completes the response and then drains the rest of the body.
    /// </summary>
    public static async Task DropAsync(HttpContext context)
    {
        if (context.Features.Get<IHttpRequestBodyDetectionFeature>() is not { CanHaveBody: true })
        {
            return;
        }

        try
        {
            // If the header Expect is still set, the client waits for "100 Continue" and has not sent the body. Skip IsReceived
            // in that case, because its read would send "100 Continue".
            PipeReader body = context.Request.BodyReader;
            if (context.Request.Headers.Expect.Count == 0 && IsReceived(body))
            {
                return;
            }

            if (!context.Response.HasStarted)
            {
                // Tell the client that the connection ends, so that it may stop sending.
                context.Response.Headers.Connection = "close";
            }

            await context.Response.CompleteAsync();
            using var limit = new CancellationTokenSource(DrainTimeout, TimeProvider.System);
            ReadResult read;
            do
            {
                read = await body.ReadAsync(limit.Token);
                body.AdvanceTo(read.Buffer.End);
                await TimeSlices.YieldAsync();
            }
            while (!read.IsCompleted);
        }
        catch (Exception end) when (end is IOException or OperationCanceledException)
        {
            // The body has ended early, or takes too long. If the response is sent, abort the connection. Otherwise Kestrel would
            // read the body again and log an error.
            if (context.Response.HasStarted)
            {
                context.Abort();
            }
        }
        catch (InvalidOperationException)
        {
            // A trailer is not UTF-8. Abort the connection, or Kestrel would read the body again and log an error.
            await context.Response.CompleteAsync();
            context.Abort();
        }
    }

    private static bool IsReceived(PipeReader body)
    {
        while (body.TryRead(out ReadResult read))
        {
            body.AdvanceTo(read.Buffer.End);
            if (read.IsCompleted)
            {
                return true;
            }
        }

        return false;
    }
}
