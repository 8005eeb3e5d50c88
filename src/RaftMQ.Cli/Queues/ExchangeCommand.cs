using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftMQ.Cli.Terminal;
using RaftMQ.Client;

namespace RaftMQ.Cli.Queues;

/// <summary><c>raftmq exchange</c>: creates, shows and deletes exchanges.</summary>
internal static class ExchangeCommand
{
    public static Command Build() => new CommandWithExample(
        "exchange", "Create, show and delete exchanges, which route messages to queues.",
        "raftmq exchange create orders --type topic\nraftmq bind orders jobs --routing-key 'order.*'")
    {
        Create(), List(), Show(), RemovalCommands.DeleteExchange(),
    };

    /// <summary>The path of an exchange.</summary>
    public static string PathOf(string exchange) => $"exchanges/{ApiCommand.SegmentOf(exchange)}";

    private static Command Create()
    {
        Argument<string> exchange = ApiCommand.Exchange();
        Field[] settings = FieldTable.ExchangeSettings();
        var command = new CommandWithExample(
            "create", "Create an exchange. If it exists with the same settings, nothing changes.",
            "raftmq exchange create orders --type topic") { exchange };
        settings.AddTo(command);
        return command.Runs(async call =>
        {
            JsonElement answer = await call.SendAsync(
                HttpMethod.Put, PathOf(call.Get(exchange)), settings.Read(call.Arguments));
            call.Print(answer, answer.GetProperty("created").GetBoolean() ? "created" : "it exists with the same settings");
        });
    }

    private static Command List()
    {
        var search = new Option<string>("--search") { Description = "Show only names with this text.", HelpName = "TEXT" };
        var command = new CommandWithExample("list", "List the exchanges.", "raftmq exchange list") { search };
        return command.Runs(async call =>
        {
            JsonElement answer = await ApiList.ReadAsync(call.Api, "exchanges", call.Get(search), call.Cancellation);
            call.Print(answer, Rows.Of(answer.GetProperty("exchanges"), "exchange", "type"), "no exchanges");
        });
    }

    private static Command Show()
    {
        Argument<string> exchange = ApiCommand.Exchange();
        var command = new CommandWithExample(
            "show", "Show the settings and the bindings of an exchange.", "raftmq exchange show orders") { exchange };
        return command.Runs(async call =>
        {
            string path = PathOf(call.Get(exchange));
            JsonElement answer = await call.SendAsync(HttpMethod.Get, path);
            Table table = Rows.Of(answer);
            JsonElement bindings = (await call.SendAsync(HttpMethod.Get, $"{path}/bindings")).GetProperty("bindings");
            foreach (JsonElement binding in bindings.EnumerateArray())
            {
                table.Add("binding", Binding.TargetOf(binding), Binding.ConditionOf(binding));
            }

            JsonObject all = JsonObject.Create(answer)!;
            all["bindings"] = JsonArray.Create(bindings);
            call.Print(ApiJson.ElementOf(all), table, "");
        });
    }
}
