using System.Globalization;
using RaftMQ.Queues.Policies;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Settings;

namespace RaftMQ.Queues.Tests.Settings;

/// <summary>Makes declarations and policies from a text such as "max-length=3 overflow=drop-head".</summary>
internal static class Written
{
    public static FieldTable Table(string text, string prefix = "") => FieldTable.Of(text
        .Split(' ', StringSplitOptions.RemoveEmptyEntries)
        .Select(pair => pair.Split('='))
        .Select(pair => KeyValuePair.Create(prefix + pair[0], ValueOf(pair[1]))));

    /// <summary>The names of the arguments get the prefix x-.</summary>
    public static QueueDeclaration Queue(QueueType type, string arguments = "") => new(
        type, Table($"queue-type={$"{type}".ToLowerInvariant()} {arguments}", "x-"), durable: true, autoDelete: false);

    public static Policy Policy(
        string definition, string pattern = "^a", PolicyScope scope = PolicyScope.All, long priority = 0, string name = "p",
        bool isOperator = false, uint host = 0)
    {
        var head = new Policy(host, Utf8Text.Of(name), Utf8Text.Of(pattern), priority, scope) { IsOperator = isOperator };
        return head.Define(Table(definition), out string? error).ShouldNotBeNull(error);
    }

    private static object? ValueOf(string text) => long.TryParse(text, CultureInfo.InvariantCulture, out long number) ? number
        : bool.TryParse(text, out bool flag) ? flag : text;
}
