using System.Text.Json;
using RaftMQ.Broker.Definitions;
using RaftMQ.Contracts;

namespace RaftMQ.Integration.Tests.Broker.Definitions;

public sealed class ChangedDefinitionsTests
{
    /// <summary>Clusters store fingerprints. With other values, the start after an upgrade would import everything.</summary>
    [Theory]
    [InlineData("""{"name":"ann","password":"secret","tags":["a"],"limits":{"max-channels":4}}""")]
    [InlineData("""{ "limits": { "max-channels": 4 }, "tags": [ "\u0061" ], "password": "secret", "name": "ann" }""")]
    public void The_fingerprints_of_a_definition_never_change(string user)
    {
        var changes = new ChangedDefinitions(StartImport.Changed, new HashSet<ulong>());

        changes.Includes(
            new ImportItem("user", "ann"), new ManagementFields(JsonElement.Parse(user)), new ImportNotes(new ImportOptions()),
            deletesItself: () => false);
        changes.Complete();

        changes.Fingerprints.ShouldBe([0x31d76421fa91d82aUL, 0x9d16f6a99142d246UL], ignoreOrder: true);
    }
}
