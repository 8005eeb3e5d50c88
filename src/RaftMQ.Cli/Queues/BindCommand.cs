using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftMQ.Cli.Messages;
using RaftMQ.Contracts;

namespace RaftMQ.Cli.Queues;

/// <summary><c>raftmq bind</c>: says which messages of an exchange go to a queue.</summary>
internal static class BindCommand
{
    public static Command Build()
    {
        Argument<string> exchange = ApiCommand.Exchange();
        var target = new Argument<string>("QUEUE") { Description = "The queue, or the exchange with --to-exchange." };
        var key = new Option<string>("--routing-key") { Description = "Routing key or pattern.", HelpName = "KEY" };
        Option<JsonObject> headers = HeaderOption.Build("A header that messages must have. Can be given several times.");
        var match = new Option<string>("--match")
        {
            Description = "Whether all headers must match, or any. [default: all]",
            HelpName = "all|any",
        };
        var toExchange = new Option<bool>("--to-exchange") { Description = "The target is an exchange." };
        var remove = new Option<bool>("--remove") { Description = "Remove the binding." };
        var command = new CommandWithExample(
            "bind", "Send messages of an exchange to a queue.",
            "raftmq bind orders jobs --routing-key 'order.*'\nraftmq bind orders jobs --routing-key 'order.*' --remove")
        {
            exchange, target, key, headers, match, toExchange, remove,
        };
        return command.Runs(async call =>
        {
            var binding = new JsonObject { [call.Get(toExchange) ? "toExchange" : "queue"] = call.Get(target) };
            AddIfGiven(binding, "routingKey", call.Get(key));
            if (call.Get(headers) is { } wanted)
            {
                binding["match"] = call.Get(match) ?? "all";
                binding["headers"] = wanted;
            }
            else if (call.Get(match) is not null)
            {
                throw new CommandFailedException(ExitCode.Configuration, "--match needs --header; see `raftmq bind --help`");
            }

            string path = $"{ExchangeCommand.PathOf(call.Get(exchange))}/bindings";
            await (call.Get(remove) ? RemoveAsync(call, path, binding) : AddAsync(call, path, binding));
        });
    }

    private static async Task AddAsync(ApiCall call, string path, JsonObject binding)
    {
        JsonElement answer = await call.SendAsync(HttpMethod.Post, path, binding);
        call.Print(answer, answer.GetProperty("created").GetBoolean() ? "bound" : "this binding exists");
    }

    private static async Task RemoveAsync(ApiCall call, string path, JsonObject binding)
    {
        JsonElement all = (await call.SendAsync(HttpMethod.Get, path)).GetProperty("bindings");
        JsonElement found = all.EnumerateArray().FirstOrDefault(each => Binding.Matches(each, binding));
        if (found.ValueKind == JsonValueKind.Undefined)
        {
            throw new CommandFailedException(
                ExitCode.ClusterRefused, "there is no such binding; `raftmq exchange show` lists them");
        }

        call.Print(await call.SendAsync(HttpMethod.Delete, $"bindings/{found.GetProperty("id")}"), "removed");
    }

    private static void AddIfGiven(JsonObject binding, string field, string? value)
    {
        if (value is not null)
        {
            binding[field] = value;
        }
    }
}
