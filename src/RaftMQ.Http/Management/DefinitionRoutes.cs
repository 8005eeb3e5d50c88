using Microsoft.Net.Http.Headers;

namespace RaftMQ.Http.Management;

/// <summary>
/// <c>/api/definitions</c>: everything that is declared, as one file (<c>docs/tutorials/moving-from-rabbitmq.md#definitions</c>).
/// </summary>
internal static class DefinitionRoutes
{
    private const string DryRun = "dry-run";
    private const string SkipUnsupported = "skip-unsupported";
    private const string Report = "report";

    public static void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/definitions", ExportAsync).Requires(Requirement.Admin);
        routes.MapRead("/definitions/{vhost}", ExportAsync).Requires(Requirement.SeesVirtualHost);
        routes.MapPost("/definitions", ImportAsync).Requires(Requirement.Admin);
        routes.MapPost("/definitions/{vhost}", ImportAsync).Requires(Requirement.Admin);
    }

    private static async Task ExportAsync(HttpContext context)
    {
        BrokerSession session = context.Session();
        bool isWhole = !context.HasHost();
        DefinitionSet definitions =
            await session.VirtualHosts.ExportDefinitionsAsync(isWhole ? null : (await context.HostAsync()).Id);
        await new DefinitionExport(context, definitions, isWhole)
            .WriteAsync(isWhole ? await session.Users.GetAccountsAsync() : null, context.Service().Version);
    }

    private static async Task ImportAsync(HttpContext context)
    {
        // A misspelled dry-run must not import the file.
        IQueryCollection query = context.Request.Query;
        if (query.Keys.Except([DryRun, SkipUnsupported, Report]).FirstOrDefault() is { } unknown)
        {
            throw Invalid($"the parameter {unknown} is unknown", $"use {DryRun}, {SkipUnsupported} or {Report}");
        }

        var options = new ImportOptions(IsSet(query, DryRun), IsSet(query, SkipUnsupported));
        bool wantsReport = IsSet(query, Report) || options.DryRun;
        ImportReport report;
        try
        {
            report = await ImportInTurnAsync(context, await ReadAsync(context.Request), options);
        }
        catch (ProblemException unreadable) when (unreadable.Problem.Reason == Reason.BadJson)
        {
            await RefuseAsync(context, Reason.BadJson, DefinitionImport.ReportOfUnreadableFile(unreadable.Problem.Text, options));
            return;
        }

        await (report.Accepted ? AcceptAsync(context, report, wantsReport) : RefuseAsync(context, Reason.BadValue, report));
    }

    private static async Task<ImportReport> ImportInTurnAsync(HttpContext context, JsonElement document, ImportOptions options)
    {
        using IDisposable turn = await context.Service().Imports.TakeAsync(context.Caller().Login.User, context.RequestAborted);
        string? host = context.HasHost() ? context.RouteText("vhost") : null;
        return await DefinitionImport.RunAsync(context.Session(), document, options, host);
    }

    private static bool IsSet(IQueryCollection query, string name) => query.ContainsKey(name) && $"{query[name]}" switch
    {
        "true" or "" => true,
        "false" => false,
        _ => throw Invalid($"the parameter {name} is wrong", "use true or false"),
    };

    private static async Task AcceptAsync(HttpContext context, ImportReport report, bool wantsReport)
    {
        if (wantsReport)
        {
            await SendAsync(context, JsonOf(report));
            return;
        }

        IEnumerable<string> skipped = report.Skipped.Select(note => $"left out: {note.Line}");
        foreach (string line in skipped.Concat(report.Warnings.Select(note => note.Line)))
        {
            ManagementResponse.Warn(context, line);
        }

        ManagementResponse.Done(context);
    }

    /// <summary>Sends the report, and all its problems as the <c>reason</c> that RabbitMQ's tools print.</summary>
    private static Task RefuseAsync(HttpContext context, Reason reason, ImportReport report)
    {
        string advice = report.Problems.Any(note => note.Unsupported)
            ? $" (?{SkipUnsupported}=true leaves out what is not supported)"
            : "";
        string problems = string.Join('\n', report.Problems.Select(note => note.Line));
        JsonObject response = JsonOf(report);
        response.Insert(0, "error", "bad_request");
        response.Insert(1, "reason", $"nothing was imported{advice}:\n{problems}");
        ProblemWriter.SetReason(context.Response, new Problem(reason));
        context.Response.StatusCode = StatusCodes.Status400BadRequest;
        return SendAsync(context, response);
    }

    private static JsonObject JsonOf(ImportReport report) =>
        JsonSerializer.SerializeToNode(report, ContractJson.Default.ImportReport)!.AsObject();

    private static async Task SendAsync(HttpContext context, JsonObject response)
    {
        context.Response.ContentType = MediaType.Json;
        await context.Response.Body.WriteAsync(ManagementResponse.Encode(response).ToArray(), context.RequestAborted);
    }

    private static async Task<JsonElement> ReadAsync(HttpRequest request)
    {
        HttpService node = request.HttpContext.Service();
        using RequestBody body =
            await RequestReader.ReadAsync(
                request, HttpLimits.MaxDefinitionBytes(node.Limits, node.Access.Memory.GuaranteedBytes));
        Range part = FileIn(body.Bytes, request.ContentType);
        if (body.Bytes[part] is [(byte)'{', not 0, ..] && Utf8.IsValid(body.Bytes[part]))
        {
            // The usual file needs no copy.
            return await ParseAsync(request, body, part);
        }

        using RequestBody decoded = await DecodeAsync(request, body, part);
        return await ParseAsync(request, decoded, Range.All);
    }

    private static async Task<JsonElement> ParseAsync(HttpRequest request, RequestBody body, Range part)
    {
        JsonElement document = await request.HttpContext.Service().Bodies
            .ParseAsync(request, body, DefinitionImport.Example, DefinitionImport.MaxTokens, part);
        BoundedJson.RequireUnicode(body.Bytes[part], DefinitionImport.Example);
        return document;
    }

    /// <summary>Converts a file as an editor has saved it to plain UTF-8.</summary>
    private static async Task<RequestBody> DecodeAsync(HttpRequest request, RequestBody body, Range part)
    {
        // Two bytes of UTF-16 become at most three. The stream needs a copy of the body.
        int length = body.Bytes[part].Length;
        int maxBytes = length + (length / 2);
        await MeteredConnection.Of(request.HttpContext).ReserveAsync(length + maxBytes, request.HttpContext.RequestAborted);
        using var file = new TextFile(new MemoryStream(body.Bytes[part].ToArray()), "the file");
        Encoder encoder = Encoding.UTF8.GetEncoder();
        byte[] bytes = ByteBuffers.Rent(maxBytes);
        int count = 0;
        try
        {
            while (file.ReadPart() is { } text)
            {
                count += encoder.GetBytes(text, bytes.AsSpan(count), flush: false);
            }

            return new RequestBody(bytes, count);
        }
        catch (TextFileException wrong)
        {
            ByteBuffers.Return(bytes);
            throw new ProblemException(new Problem(Reason.BadJson, wrong.Message));
        }
    }

    /// <summary>
    /// Finds the file in a body: the part named <c>file</c> of a form (RFC 7578), or else the whole body. The reader of ASP.NET
    /// would copy the file outside the memory budget for bodies.
    /// </summary>
    private static Range FileIn(ReadOnlySpan<byte> body, string? contentType)
    {
        if (!MediaTypeHeaderValue.TryParse(contentType, out MediaTypeHeaderValue? type)
            || !type.MediaType.Equals("multipart/form-data", StringComparison.OrdinalIgnoreCase))
        {
            return Range.All;
        }

        foreach (Range part in body.Split(Encoding.UTF8.GetBytes($"\r\n--{HeaderUtilities.RemoveQuotes(type.Boundary)}")))
        {
            if (body[part].IndexOf("\r\n\r\n"u8) is >= 0 and var length && NamesFile(body[part][..length]))
            {
                return (part.Start.Value + length + 4)..part.End;
            }
        }

        throw Invalid(
            "the form has no field named file", "send the definitions in that field, or as the request body");

        static bool NamesFile(ReadOnlySpan<byte> headers) =>
            headers.IndexOf(" name=\"file\""u8) >= 0 || headers.IndexOf(" name=file;"u8) >= 0
            || headers.EndsWith(" name=file"u8);
    }

    private static ProblemException Invalid(string what, string advice) => new(Problem.Of(Reason.BadValue, what, advice));
}
