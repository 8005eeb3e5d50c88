using System.Net;
using RaftMQ.Consensus;

namespace RaftMQ.Integration.Tests.Server.Startup;

public sealed partial class NodeStartupTests
{
    [Fact, Slow]
    public async Task The_start_of_an_upgrade_names_a_permission_whose_meaning_changes()
    {
        const string Permission = """{"configure": "^a", "write": ".*", "read": "^(?!t[[:digit:]])"}""";
        const string Policy = """{"pattern": "^\\Qa.b\\E", "definition": {"max-length": 1}}""";
        ClusterVersions newest = _versions;
        _versions = new(1, 4);
        await using (RunningNode old = await StartedAsync())
        {
            await old.SendAsync(HttpMethod.Put, "/api/users/reports", "guest:guest", """{"password":"a","tags":""}""");
            await old.SendAsync(HttpMethod.Put, "/api/permissions/%2F/reports", "guest:guest", Permission);
            (await old.SendAsync(HttpMethod.Put, "/api/policies/%2F/p", "guest:guest", Policy))
                .ShouldBe(HttpStatusCode.BadRequest, "a node of version 4 could not read this policy");
        }

        _versions = newest;
        await using RunningNode node = await StartedAsync();

        await node.Log.UntilLine("Warning", "^(?!t[[:digit:]])", "\"reports\"", "\"/\"");
        await Eventually.TrueAsync(
            async () => await node.SendAsync(HttpMethod.Put, "/api/policies/%2F/p", "guest:guest", Policy)
                == HttpStatusCode.Created,
            () => "the policy is still refused");
    }
}
