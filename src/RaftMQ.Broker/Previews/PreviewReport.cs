namespace RaftMQ.Broker.Previews;

/// <summary>Turns a preview into its response. What the client may not see is in neither the list nor the totals.</summary>
public static class PreviewReport
{
    public static PreviewResponse Of(Preview preview, BrokerSession session)
    {
        ObjectChange[] all = preview.Effects is not { } effects ? [] :
        [
            .. new ObjectChanges(effects, session).All()
                .OrderByDescending(each => each.IsHarmful)

                // Thousands of queues must not push a user out of the list.
                .ThenByDescending(each => each.ReplacesPassword || each.NarrowsRights)
                .ThenByDescending(each => (each.Dropped, each.Expiring, each.DeadLettered, each.Action)),
        ];
        var response = new PreviewResponse(
            "", preview.Stop is null, all.Sum(each => each.Dropped), all.Sum(each => each.DeadLettered),
            all.Count(each => each.ReplacesPassword), all.Where(each => each.NarrowsRights).DistinctBy(each => each.Name).Count(),
            [.. all.Take(PreviewResponse.MaxChanges).Select(ResponseOf)], Math.Max(0, all.Length - PreviewResponse.MaxChanges))
        {
            Expiring = all.Sum(each => each.Expiring) is > 0 and var expiring ? expiring : null,
            Permanent = all.Sum(each => each.Permanent) is > 0 and var permanent ? permanent : null,
            Final = all.Any(each => each.IsFinal) ? true : null,
            Refusing = all.Count(each => each.RefusesPublishes) is > 0 and var refusing ? refusing : null,
            Overdue = all.Count(each => each.OverdueWaitMs is not null) is > 0 and var overdue ? overdue : null,
        };
        return response with { Summary = SummaryOf(response, all, preview.Stop) + NoteOnPrecedence(preview, session.Caller) };
    }

    /// <summary>Only one policy applies to a queue. An operator must not rely on a limit that has no effect.</summary>
    private static string NoteOnPrecedence(Preview preview, Caller caller)
    {
        if (preview.Effects is { Outranked: null })
        {
            return "; the node would need too much time to find out where another policy takes precedence";
        }

        Utf8Text[] winners =
        [
            .. from match in preview.Effects?.Outranked ?? []
               where caller.MaySee(match.Queue, match.OwningUser)
               select match.Winner,
        ];
        return winners.Length == 0 ? ""
            : $"; the policy has no effect on {Plural.Of(winners.Length, "matching queue")}, because another policy, such as "
                + $"'{winners.CountBy(name => name).MaxBy(each => each.Value).Key}', takes precedence";
    }

    private static string SummaryOf(PreviewResponse totals, ObjectChange[] all, PreviewStop? stop)
    {
        IEnumerable<string> actions = all.GroupBy(each => each.Action).OrderByDescending(same => same.Key).Select(same =>
            $"{NameOf(same.Key)}s "
            + Plural.List(same.CountBy(each => each.Kind).Select(kind => CountOf(kind.Value, kind.Key)), "and"));
        string?[] harms =
        [
            totals.Dropped == 0 ? null
                : $"drops {Plural.Of(totals.Dropped, "message")}"
                    + (totals.Permanent is { } permanent ? Permanently(permanent, totals.Dropped) : " at once"),
            totals.Overdue is { } overdue ? $"lets new messages expire in {Plural.Of(overdue, "queue")}" : null,
            totals.Refusing is not null ? "stops publishers" : null,
            totals.Expiring is { } expiring ? $"drops {Plural.Of(expiring, "message")} when unused queues expire" : null,
            totals.DeadLettered == 0 ? null : $"dead-letters {Plural.Of(totals.DeadLettered, "message")}",
            totals.PasswordsReplaced == 0 ? null : $"replaces {Plural.Of(totals.PasswordsReplaced, "password")}",
            totals.RightsNarrowed == 0 ? null : $"may narrow the rights of {Plural.Of(totals.RightsNarrowed, "user")}",
            all.Any(each => each.IsLost || each.Permanent > 0) ? "and cannot be undone"
                : totals.Final == true ? "and cannot be undone completely" : null,
        ];
        string known = string.Join(", ", actions.Concat(harms.OfType<string>()));
        return (stop, known) switch
        {
            (null, "") => "this changes nothing",
            (null, _) => $"this {known}",
            ({ } limit, "") => $"the effect is not known, because {TextOf(limit)}",
            ({ } limit, _) =>
                $"this {known}; it may do more, and may be final: the preview is incomplete, because {TextOf(limit)}",
        };

        static string CountOf(int count, string kind) => kind == ObjectChanges.Cluster ? "the limits of the cluster"
            : Plural.Of(count, kind, kind.EndsWith('y') ? $"{kind[..^1]}ies" : null);
    }

    private static string Permanently(long permanent, long dropped) => permanent switch
    {
        0 => "",
        _ when permanent == dropped => " permanently",
        _ => $" ({permanent:N0} of them permanently)",
    };

#pragma warning disable CS8524 // Only named values come here. Without a default, a missing value is a compiler error.
    private static string TextOf(PreviewStop stop) => stop switch
    {
        PreviewStop.Busy => "the node is busy with other previews",
        PreviewStop.Time => "the node would need too much time to find out",
        PreviewStop.Memory => "the node has too little free memory to find out",
    };
#pragma warning restore CS8524

    private static string NameOf(ChangeAction action) => JsonNamingPolicy.KebabCaseLower.ConvertName($"{action}");

    private static PreviewChange ResponseOf(ObjectChange change)
    {
        PreviewField[] fields = [.. change.Fields()];
        string?[] details =
        [
            change.Dropped == 0 ? null : $"drops {change.Dropped:N0} of {Plural.Of(Total(change.Dropped), "message")}"
                + Permanently(change.Permanent, change.Dropped),
            change is { IsLost: true, Permanent: 0 } ? "cannot be undone" : null,
            change.PartialLoss,
            change.RefusesPublishes ? "is full, so publishers are refused or blocked" : null,
            change.OverdueWaitMs is { } waitMs ? $"messages wait {waitMs:N0} ms here, so new ones will probably expire" : null,
            change.Expiring == 0 ? null : $"expires with {Plural.Of(change.Expiring, "message")} unless it is used",
            change.DeadLettered == 0 ? null
                : $"dead-letters {change.DeadLettered:N0} of {Plural.Of(Total(change.DeadLettered), "message")}",
            change.ReplacesPassword ? "replaces the password" : null,
            change.NarrowsRights ? "may narrow the rights" : null,
            .. fields.Select(field => $"{field.Name} {Shown(field.Before)} -> {Shown(field.After)}"),
        ];
        string subject = string.Join(' ', new[]
        {
            NameOf(change.Action), change.Kind, change.Name is "" ? null : $"'{change.Name}'", change.Qualifier,
            change.Host is null ? null : $"in vhost '{change.Host}'",
        }.OfType<string>());
        string text = details.Any(each => each is not null)
            ? $"{subject}: {string.Join("; ", details.OfType<string>())}" : subject;
        return new PreviewChange(NameOf(change.Action), change.Kind, change.Name, text, fields)
        {
            Vhost = change.Host,
            Messages = change.Messages,
            Dropped = change.Messages is null ? null : change.Dropped,
            DeadLettered = change.Messages is null ? null : change.DeadLettered,
            ReplacesPassword = change.ReplacesPassword ? true : null,
            NarrowsRights = change.NarrowsRights ? true : null,
        };

        // A queue may get dead letters, and drop them, too.
        long Total(long part) => Math.Max(part, change.Messages ?? 0);

        static string Shown(string? value) => value switch { null => "none", "" => "''", _ => value };
    }
}
