using RaftMQ.Queues.Mqtt;
using RaftMQ.Queues.Users;

namespace RaftMQ.Cli.Users;

/// <summary><c>raftmq user topics</c>: the topic permission of a user for one exchange.</summary>
internal static class TopicsCommand
{
    public static Command Build()
    {
        var user = new Argument<string>("USER") { Description = "Name of the user." };
        Option<string> exchangeOption = SharedOptions.Text(
            "--exchange", "EXCHANGE", $"The topic exchange. [default: {MqttTopics.Exchange}, which MQTT uses]");
        var revoke = new Option<bool>("--revoke") { Description = "Remove the limit, so that the user may use all topics." };
        Field[] patterns = [Pattern("write", "publish to"), Pattern("read", "subscribe to")];
        var command = new CommandWithExample(
            "topics", "Limit the topics of a user. A pattern that is not given stays as it is, and at first permits nothing.",
            "raftmq user topics sensor --write '^sensors[.]{username}([.]|$)'\nraftmq user topics sensor --revoke") { user };
        patterns.AddTo(command);
        command.Add(exchangeOption);
        command.Add(revoke);
        command.Add(ChangePreview.Option());
        return command.RunsOnCluster(async call =>
        {
            JsonObject named = patterns.Read(call.Arguments);
            if (named.Count > 0 == call.Get(revoke))
            {
                throw new CommandFailedException(
                    ExitCode.Configuration, "give either --write and --read, or --revoke; raftmq user list shows the patterns");
            }

            string exchange = call.Get(exchangeOption) ?? $"{MqttTopics.Exchange}";
            await ChangeAsync(call, call.Get(user), call.Api.VirtualHost ?? "/", exchange, call.Get(revoke) ? null : named);
        }, "Virtual host of the exchange. [default: /]");
    }

    private static Field Pattern(string name, string verbs) => Field.Text(
        name, $"Regular expression for the routing keys that the user may {verbs}. A dot stands for the slash of MQTT.", "RE",
        mayBeNone: true);

    /// <param name="named">The patterns on the command line; null to remove the topic permission.</param>
    private static async Task ChangeAsync(ApiCall call, string user, string host, string exchange, JsonObject? named)
    {
        TopicPermissionResponse? present = (await call.Api.GetUserAsync(user, call.Cancellation)).Value.TopicPermissions
            .FirstOrDefault(each => each.Vhost == host && each.Exchange == exchange);
        TopicPermissionResponse? wanted = named is null ? null
            : new(host, exchange, PatternOf("write", present?.Write), PatternOf("read", present?.Read));
        if (wanted is not null)
        {
            PermissionOptions.Check(
                () => UserRules.RequirePatterns(new TopicPermission(user, 0, exchange, wanted.Write, wanted.Read)));
        }

        Task<ApiReply> SendAsync() => wanted is null
            ? call.Api.DeleteTopicPermissionAsync(user, present!, call.Cancellation)
            : call.Api.SetTopicPermissionAsync(user, wanted, call.Cancellation);
        if (ChangePreview.IsDryRun(call) && (wanted ?? present) is null)
        {
            throw new CommandFailedException(
                ExitCode.ClusterRefused, "there is no such topic permission, so nothing would change");
        }

        if (await ChangePreview.ShowAsync(call, SendAsync))
        {
            return;
        }

        if (wanted != present)
        {
            (await SendAsync()).Required("the topic permission may have changed; repeat the command");
        }

        UserText.Print(call, await call.Api.GetUserAsync(user, call.Cancellation), "changed", generated: null);

        string PatternOf(string field, string? former) => named.ContainsKey(field) ? (string?)named[field] ?? "" : former ?? "";
    }
}
