namespace RaftMQ.Server.Tests.Commands;

/// <summary><c>raftmq vhost</c>, and the option <c>--vhost</c> of other commands.</summary>
public sealed class VirtualHostCommands
{
    [Fact]
    public async Task Virtual_hosts_are_created_listed_and_deleted()
    {
        using FakeApi api = new FakeApi()
            .On("PUT /v1/vhosts/a%2Fb", """{"vhost":"a/b","created":true}""", 201)
            .On("GET /v1/vhosts", """{"vhosts":[{"vhost":"/","queues":2},{"vhost":"a/b","queues":0}]}""")
            .On("DELETE /v1/vhosts/a%2Fb", "{}");

        (await api.RunAsync("vhost", "create", "a/b")).ShouldBe((0, "created\n", ""));
        (await api.RunAsync("vhost", "list")).ShouldBe((0, "vhost\tqueues\n/\t2\na/b\t0\n", ""));
        (await api.RunAsync("vhost", "delete", "a/b")).ShouldBe((0, "deleted\n", ""));
    }

    [Fact]
    public async Task Every_request_of_a_command_uses_the_given_virtual_host()
    {
        using FakeApi api = new FakeApi()
            .On("GET /v1/queues?limit=1000&vhost=a%2Fb", """{"queues":[],"next":null}""")
            .On(
                "PUT /v1/queues/jobs?vhost=a%2Fb",
                """{"title":"The queue exists with other settings","status":409"""
                + ""","code":"settings-differ","detail":"Change them with PATCH """
                + """/v1/queues/jobs?vhost=a%2Fb.","queue":"jobs"}""", 409);

        (await api.RunAsync("queue", "list", "--vhost", "a/b")).ShouldBe((0, "", ""));
        (await api.RunAsync("queue", "create", "jobs", "--vhost", "a/b")).ShouldBe(
            (6, "", "raftmq: the queue exists with other settings; change them with raftmq queue set jobs --vhost a/b\n"));
    }
}
