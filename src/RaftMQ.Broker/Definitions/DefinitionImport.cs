using RaftMQ.Broker.Input;
using RaftMQ.Broker.Previews;
using RaftMQ.Broker.VirtualHosts;

namespace RaftMQ.Broker.Definitions;

/// <summary>
/// Imports a definitions file of RabbitMQ or RaftMQ (<c>docs/tutorials/moving-from-rabbitmq.md#definitions</c>).
/// </summary>
public static class DefinitionImport
{
    /// <summary>
    /// The maximum number of JSON tokens in an import of definitions. A cluster at its default limits exports about two million
    /// tokens.
    /// </summary>
    public const int MaxTokens = 3_000_000;

    /// <summary>The end of the sentence "send …" in the error for a file that is not JSON.</summary>
    public const string Example = "a definitions file, which is one JSON object";

    /// <summary>The maximum number of requests that an import executes concurrently.</summary>
    private const int AtOnce = 100;

    /// <summary>
    /// Validates a whole file, and then imports it unless it has problems. A file that is not JSON yields a report, too. An
    /// import is safe to repeat.
    /// </summary>
    /// <param name="session">The session of an administrator. It may do everything afterwards, whatever the file changes.</param>
    /// <param name="changes">Chooses the items to import; null for all.</param>
    /// <exception cref="ProblemException">The cluster is not available, or has changed since the validation.</exception>
    public static async Task<ImportReport> RunAsync(
        BrokerSession session, ReadOnlyMemory<byte> document, ImportOptions options, ChangedDefinitions? changes = null)
    {
        JsonElement json;
        try
        {
            BoundedJson.CountTokens(document.Span, Example, MaxTokens);
            json = BoundedJson.Parse(document.Span, Example);
            BoundedJson.RequireUnicode(document.Span, Example);
        }
        catch (ProblemException unreadable)
        {
            return ReportOfUnreadableFile(unreadable.Problem.Text, options);
        }

        return await RunAsync(session, json, options, virtualHost: null, changes);
    }

    /// <inheritdoc cref="RunAsync(BrokerSession, ReadOnlyMemory{byte}, ImportOptions, ChangedDefinitions?)"/>
    /// <param name="virtualHost">The existing virtual host that gets all items; null for a file of a whole cluster.</param>
    public static async Task<ImportReport> RunAsync(
        BrokerSession session, JsonElement document, ImportOptions options, string? virtualHost,
        ChangedDefinitions? changes = null)
    {
        await session.KeepAdminRightsAsync();
        if (document.ValueKind != JsonValueKind.Object)
        {
            return ReportOfUnreadableFile($"it is {JsonKind.Describe(document)}; send {Example}", options);
        }

        ImportState state = await session.VirtualHosts.ReadForImportAsync();
        changes?.Begin(state);
        var plan = new ImportPlan(session, state, new ManagementFields(document), options) { Changes = changes };
        plan.Read(virtualHost);
        if (plan.Notes.HasProblems)
        {
            return plan.Notes.ToReport();
        }

        await ForEachStepAsync(plan.Stages.Where(each => each.Key == ImportStage.Checks), step => TryAsync(plan, step, session));
        if (plan.Notes.HasProblems)
        {
            return plan.Notes.ToReport();
        }

        if (options.DryRun)
        {
            return await PreviewAsync(plan);
        }

        await ForEachStepAsync(ChangesOf(plan), step => ExecuteAsync(step, session));
        changes?.Complete();
        return plan.Notes.ToReport();
    }

    public static ImportReport ReportOfUnreadableFile(string text, ImportOptions options)
    {
        var notes = new ImportNotes(options);
        notes.Refuse(ImportItem.File, text);
        return notes.ToReport();
    }

    private static IEnumerable<IEnumerable<ImportStep>> ChangesOf(ImportPlan plan) =>
        plan.Stages.Where(stage => stage.Key != ImportStage.Checks);

    private static async Task ForEachStepAsync(IEnumerable<IEnumerable<ImportStep>> stages, Func<ImportStep, Task> execute)
    {
        foreach (IEnumerable<ImportStep> stage in stages)
        {
            IEnumerable<ImportStep[]> alone = stage.Where(step => step.IsAlone).Chunk(1);
            foreach (ImportStep[] steps in alone.Concat(stage.Where(step => !step.IsAlone).Chunk(AtOnce)))
            {
                await Task.WhenAll(steps.Select(execute));
            }
        }
    }

    /// <summary>Executes the steps on a copy of the state. A step at which the import would stop refuses the file.</summary>
    private static async Task<ImportReport> PreviewAsync(ImportPlan plan)
    {
        Preview preview = await Preview.OfAsync(
            plan.Session, copy => ForEachStepAsync(ChangesOf(plan), step => TryAsync(plan, step, copy)));
        return plan.Notes.ToReport() with { Preview = plan.Notes.HasProblems ? null : PreviewReport.Of(preview, plan.Session) };
    }

    /// <summary>Executes a step that changes nothing in the cluster. Its refusal becomes a problem of the file.</summary>
    private static async Task TryAsync(ImportPlan plan, ImportStep step, BrokerSession session)
    {
        try
        {
            await step.ExecuteAsync(session);
        }
        catch (ProblemException refused) when (refused.Problem.Reason is { Status: < 500 } reason && reason != Reason.Overloaded)
        {
            plan.Notes.RefuseConcurrently(step.Item, refused.Problem.Text, dependsOnClients: step.Stage == ImportStage.Checks);
        }
    }

    private static async Task ExecuteAsync(ImportStep step, BrokerSession session)
    {
        try
        {
            await step.ExecuteAsync(session);
        }
        catch (ProblemException refused)
        {
            Problem stopped = Problem.Of(
                refused.Problem.Reason, $"the import has stopped at {step.Item.NoteOf(refused.Problem.Text).Line}",
                "a part of the file is imported, so repeat the import");
            throw new ProblemException(stopped with { RetryAfterSeconds = refused.Problem.RetryAfterSeconds });
        }
    }
}
