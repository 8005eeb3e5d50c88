using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftMQ.Cli.Queues;
using RaftMQ.Cli.Terminal;
using RaftMQ.Client;

namespace RaftMQ.Cli.Users;

/// <summary><c>raftmq token</c>: creates, lists and revokes the tokens of users.</summary>
internal static class TokenCommand
{
    private const int MaxDays = 3_650;

    public static Command Build() => new CommandWithExample(
        "token", "Create, list and revoke tokens, with which programs log in.", "raftmq token create shop --expires 30d")
    {
        Create(), List(), Revoke(),
    };

    private static Command Create()
    {
        var user = new Argument<string>("USER") { Description = "The user whose role and permissions the token has." };
        var expires = new Option<long?>("--expires")
        {
            Description = $"How long it is valid: a number with s, m, h or d, at most {MaxDays}d. [default: 90d]",
            HelpName = "TIME",
            CustomParser = MillisecondsOf,
        };
        Field description = Field.Text("description", "What the token is for.", "TEXT");
        var command = new CommandWithExample(
            "create", "Create a token and print it once. Standard output has only the token.",
            "raftmq token create shop --expires 30d --description 'web shop'\ntoken=$(raftmq token create shop)")
        {
            user, expires, description.Option,
        };
        return command.Runs(
            async call =>
            {
                var fields = new JsonObject { ["user"] = call.Get(user) };
                description.AddTo(fields, call.Arguments);
                if (call.Get(expires) is { } milliseconds)
                {
                    fields["expiresInMs"] = milliseconds;
                }

                JsonElement token = await new AccountClient(call.Api, call.Cancellation).CreateTokenAsync(fields);
                await Console.Error.WriteLineAsync(
                    $"created the token {token.GetProperty("id")} of {call.Get(user)}, valid until {EndOf(token)}; it is shown "
                    + "only now:");
                call.Print(token, token.GetProperty("token").GetString()!);
            },
            inVirtualHost: false);
    }

    private static Command List() =>
        new CommandWithExample("list", "List the tokens, without their secrets.", "raftmq token list").Runs(
            async call =>
            {
                JsonElement answer = await call.SendAsync(HttpMethod.Get, "tokens");
                var table = new Table("id", "user", "expires", "description");
                foreach (JsonElement token in answer.GetProperty("tokens").EnumerateArray())
                {
                    table.Add(
                        $"{token.GetProperty("id")}", $"{token.GetProperty("user")}", EndOf(token),
                        $"{token.GetProperty("description")}");
                }

                call.Print(answer, table, "no tokens");
            },
            inVirtualHost: false);

    private static Command Revoke()
    {
        var id = new Argument<string>("ID") { Description = "Id of the token, as `raftmq token list` shows it." };

        // A secret must not go into the path of a request, which a node may log.
        id.Validators.Add(result =>
        {
            if (result.Tokens is [{ Value: var text }] && !text.All(char.IsAsciiHexDigit))
            {
                result.AddError("ID is the id of a token, not the token itself; `raftmq token list` shows it");
            }
        });
        var command = new CommandWithExample("revoke", "Revoke a token.", "raftmq token revoke 3fa91c02b7d4e6f1") { id };
        return command.Runs(
            async call =>
                call.Print(await new AccountClient(call.Api, call.Cancellation).DeleteAsync($"tokens/{call.Get(id)}"), "revoked"),
            inVirtualHost: false);
    }

    private static string EndOf(JsonElement token) =>
        TimeText.Of(DateTimeOffset.FromUnixTimeMilliseconds(token.GetProperty("expiresMs").GetInt64()));

    private static long? MillisecondsOf(ArgumentResult result)
    {
        string text = result.Tokens[0].Value;
        long unit = text.LastOrDefault() switch
        {
            's' => TimeSpan.MillisecondsPerSecond,
            'm' => TimeSpan.MillisecondsPerMinute,
            'h' => TimeSpan.MillisecondsPerHour,
            'd' => TimeSpan.MillisecondsPerDay,
            _ => 0,
        };
        if (unit > 0 && int.TryParse(text[..^1], NumberStyles.None, CultureInfo.InvariantCulture, out int count)
            && count * unit is > 0 and <= MaxDays * TimeSpan.MillisecondsPerDay)
        {
            return count * unit;
        }

        result.AddError($"--expires is a number with s, m, h or d, from 1s to {MaxDays}d, not \"{text}\"");
        return null;
    }
}
