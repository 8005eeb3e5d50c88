using RaftMQ.Broker.Definitions;
using RaftMQ.Broker.Previews;
using RaftMQ.Broker.Session;
using RaftMQ.Broker.VirtualHosts;

namespace RaftMQ.Server.Startup;

// The import of the definitions files.
internal sealed partial class NodeStartup
{
    /// <summary>How often an import runs if other nodes change the cluster between its validation and its end.</summary>
    private const int MaxImports = 3;

    /// <summary>Whether the import runs on a copy of the state, and nothing is logged.</summary>
    private bool IsCheck { get; init; }

    /// <summary>Runs the import of a start on a copy of the state.</summary>
    /// <exception cref="CommandFailedException">The definitions would end that start.</exception>
    /// <exception cref="OperationCanceledException">The cluster was not available.</exception>
    public static async Task CheckDefinitionsAsync(NodePlan next, MessageBroker broker, CancellationToken cancellation)
    {
        using var check = new NodeStartup(next, NullLogger.Instance) { IsCheck = true };
        (BrokerSession session, _) = await check.RetryAsync(() => broker.BeginSetupAsync(cancellation), cancellation);
        await Preview.OfAsync(session, copy => check.ImportAllAsync(copy, cancellation));
    }

    private async Task ImportAllAsync(BrokerSession session, CancellationToken cancellation)
    {
        EarlierImports earlier = await RetryAsync(() => EarlierImports.ReadAsync(session), cancellation);
        StartDefinitions definitions = plan.Definitions;
        StartImport mode = definitions.ImportsAll ? StartImport.All
            : earlier.AreUnknown ? StartImport.MissingTopology
            : StartImport.Changed;
        if (definitions.IsOnlyForNewCluster && !earlier.IsClusterNew)
        {
            LogNotNamed(logger, definitions.Files[0]);
            if (!earlier.AreUnknown)
            {
                return;
            }

            // An older release has imported this file. Record that, in case that somebody names the file later.
            mode = StartImport.Nothing;
        }
        else if (definitions.IsOnlyForNewCluster)
        {
            // With this empty record, the next start completes an import that was interrupted.
            await RecordAsync(session, earlier, new ChangedDefinitions(mode, new HashSet<ulong>()), cancellation);
        }

        var changes = new ChangedDefinitions(mode, earlier.Fingerprints()) { IsUpgrade = earlier.AreUnknown };
        foreach (string file in definitions.Files)
        {
            if (mode == StartImport.MissingTopology)
            {
                LogOnlyTopology(logger, file);
            }

            await ImportAsync(session, file, changes, cancellation);
        }

        if (!IsCheck)
        {
            await RecordAsync(session, earlier, changes, cancellation);
        }
    }

    private async Task RecordAsync(
        BrokerSession session, EarlierImports earlier, ChangedDefinitions changes, CancellationToken cancellation)
    {
        try
        {
            // The protection comes first, because no start imports a recorded virtual host again.
            foreach (string host in changes.HostsToProtect)
            {
                await RetryAsync(() => ProtectAsync(session, host), cancellation);
            }

            if (await RetryAsync(() => earlier.RecordAsync(changes.Fingerprints), cancellation) && changes.Fingerprints.Count > 0)
            {
                LogRecorded(logger);
            }
        }
        catch (ProblemException refused)
        {
            LogNotRecorded(logger, refused.Problem.Text);
        }
    }

    /// <returns>False if the virtual host was deleted meanwhile.</returns>
    private static async Task<bool> ProtectAsync(BrokerSession session, string name)
    {
        if (await session.VirtualHosts.FindAsync(name) is not { IsDeleted: false })
        {
            return false;
        }

        await session.VirtualHosts.SetAsync(name, new VirtualHostChanges(IsProtected: true));
        return true;
    }

    private async Task ImportAsync(BrokerSession session, string file, ChangedDefinitions changes, CancellationToken cancellation)
    {
        byte[] document = StartDefinitions.Read(file);
        changes.Open(document);
        var options = new ImportOptions(SkipUnsupported: plan.Definitions.SkipsUnsupported);
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                ImportReport report =
                    await RetryAsync(() => DefinitionImport.RunAsync(session, document, options, changes), cancellation);
                Report(file, report, changes);
                return;
            }
            catch (ProblemException refused)
            {
                // The file is valid, but the cluster is full or was changed meanwhile. Clients can cause both, so the node must
                // start anyway.
                if (attempt == MaxImports || refused.Problem.Reason.Status == StatusCodes.Status507InsufficientStorage)
                {
                    LogIncomplete(logger, file, refused.Problem.Text);
                    return;
                }
            }
        }
    }

    private void Report(string file, ImportReport report, ChangedDefinitions changes)
    {
        Write(LogLevel.Warning, "", report.Warnings);
        Write(LogLevel.Warning, "skipped ", report.Skipped);
        Write(LogLevel.Error, "", report.Problems);
        if (report.Omitted > 0)
        {
            LogNote(logger, LogLevel.Warning, file, $"{report.Omitted} more notes are not shown");
        }

        // No client may keep a node from starting. Neither may the file that an upgraded cluster has inherited.
        bool dependsOnClients = !plan.Definitions.IsClusterNew && report.Problems.All(note => note.DependsOnClients);
        if (!report.Accepted && (dependsOnClients || changes.IsFileInherited))
        {
            LogIncomplete(logger, file, "nothing is imported, because of the problems above");
            return;
        }

        if (!report.Accepted)
        {
            string advice = report.Problems.Any(note => note.Unsupported)
                ? $"correct the file, or set {Setting.VariableOf(StartDefinitions.SkipKey)}=true to leave out what RaftMQ does "
                    + "not support"
                : "correct the file";
            string why = IsCheck ? $"({report.Problems[0].Line})" : "for the reasons above, and none of them is imported";
            throw new CommandFailedException(ExitCode.Configuration, $"the definitions in {file} are refused {why}; {advice}");
        }

        string counts = string.Join(", ", report.Counts.Where(kind => kind.Value > 0).Select(kind => $"{kind.Key} {kind.Value}"));
        LogImported(logger, file, counts.Length == 0 ? "nothing" : counts, changes.Unchanged);

        void Write(LogLevel level, string prefix, IEnumerable<ImportNote> notes)
        {
            foreach (string line in notes.Select(note => prefix + note.Line))
            {
                LogNote(logger, level, file, line);
            }
        }
    }

    [LoggerMessage(
        Level = LogLevel.Information, EventName = "DefinitionsImported",
        Message = "{File} is imported: {Counts}; left out as unchanged: {Unchanged}")]
    private static partial void LogImported(ILogger logger, string file, string counts, int unchanged);

    [LoggerMessage(
        Level = LogLevel.Error, EventName = "DefinitionsIncomplete",
        Message = "{File} is not imported completely, and the node starts anyway: {Why}")]
    private static partial void LogIncomplete(ILogger logger, string file, string why);

    [LoggerMessage(EventName = "DefinitionsNote", Message = "{File}: {Note}")]
    private static partial void LogNote(ILogger logger, LogLevel level, string file, string note);

    [LoggerMessage(
        Level = LogLevel.Warning, EventName = "DefinitionsNotNamed",
        Message = "{File} is not imported, because the cluster is not new and no setting names the file; to import its changes "
            + "at each start, name it with load_definitions")]
    private static partial void LogNotNamed(ILogger logger, string file);

    [LoggerMessage(
        Level = LogLevel.Warning, EventName = "DefinitionsOnlyTopology",
        Message = "the cluster had an older release, which has not recorded its imports, so this start changes no user, "
            + "permission, policy or limit; if you have just changed those in {File}, run `raftmq definitions import`")]
    private static partial void LogOnlyTopology(ILogger logger, string file);

    [LoggerMessage(
        Level = LogLevel.Information, EventName = "DefinitionsRecorded",
        Message = "the import is recorded, so later starts import only what changes in the definitions")]
    private static partial void LogRecorded(ILogger logger);

    [LoggerMessage(
        Level = LogLevel.Error, EventName = "DefinitionsNotRecorded",
        Message = "the import cannot be recorded, so the next start repeats it: {Why}")]
    private static partial void LogNotRecorded(ILogger logger, string why);
}
