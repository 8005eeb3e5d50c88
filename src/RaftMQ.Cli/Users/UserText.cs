using System.Text.Json;
using System.Text.Json.Nodes;
using RaftMQ.Cli.Queues;
using RaftMQ.Cli.Terminal;
using RaftMQ.Client;

namespace RaftMQ.Cli.Users;

/// <summary>The output of <c>raftmq user</c>.</summary>
internal static class UserText
{
    private static readonly string[] Patterns = ["configure", "write", "read"];

    /// <summary>One line for each user and virtual host.</summary>
    public static Table TableOf(JsonElement users)
    {
        var table = new Table(["user", "role", "password", "vhost", .. Patterns]);
        foreach (JsonElement user in users.EnumerateArray())
        {
            string[] start =
                [TextOf(user, "user"), TextOf(user, "role"), user.GetProperty("hasPassword").GetBoolean() ? "yes" : "no"];
            IEnumerable<string[]> hosts = user.GetProperty("permissions").EnumerateArray()
                .Select(host => Patterns.Prepend("vhost").Select(field => TextOf(host, field)).ToArray());
            foreach (string[] host in hosts.DefaultIfEmpty([Field.None, Field.None, Field.None, Field.None]))
            {
                table.Add(start.Concat(host));
            }
        }

        return table;
    }

    /// <summary>Prints a changed user. A generated password is alone on standard output.</summary>
    /// <param name="call">The command.</param>
    /// <param name="user">The last answer.</param>
    /// <param name="done">What has happened.</param>
    /// <param name="generated">The password, if the command has generated it.</param>
    public static void Print(ApiCall call, JsonElement user, string done, string? generated)
    {
        string name = TextOf(user, "user");
        if (generated is null)
        {
            call.Print(user, done);
        }
        else
        {
            JsonObject answer = JsonObject.Create(user)!;
            answer["password"] = generated;
            Console.Error.WriteLine($"{done}; the password of {name} is shown only now:");
            call.Print(ApiJson.ElementOf(answer), generated);
        }

        // An administrator needs no permissions.
        bool hasPermission = user.GetProperty("role").ValueEquals("admin") || user.GetProperty("permissions").EnumerateArray()
            .Any(host => Patterns.Any(field => !host.GetProperty(field).ValueEquals("")));
        if (!hasPermission)
        {
            Console.Error.WriteLine(
                $"{name} may not use any queue; to permit everything in the virtual host /: raftmq user set {name} --all");
        }
    }

    /// <summary>
    /// Prints a generated password before a command fails. It may be in force, and the old one may
    /// have been the only login of the administrator.
    /// </summary>
    public static void PrintAfterFailure(ApiCall call, string? generated)
    {
        if (generated is not null)
        {
            Console.Error.WriteLine("this password may be in force, and is shown only now:");
            call.Print(ApiJson.ElementOf(new JsonObject { ["password"] = generated }), generated);
        }
    }

    private static string TextOf(JsonElement item, string field) =>
        item.GetProperty(field).GetString() is { Length: > 0 } text ? text : Field.None;
}
