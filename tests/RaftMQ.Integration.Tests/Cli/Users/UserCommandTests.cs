using System.Text.Json;

namespace RaftMQ.Integration.Tests.Cli.Users;

/// <summary><c>raftmq user</c> and <c>raftmq token</c>.</summary>
public sealed class UserCommandTests
{
    private const string Path = "/v1/users/shop";
    private const string Missing = """{"title":"No such user","code":"no-such-user"}""";
    private const string Unknown = """{"title":"The outcome is unknown","code":"outcome-unknown"}""";
    private const string Bare = """{"user":"shop","role":"none","hasPassword":true,"permissions":[],"topicPermissions":[]}""";

    private const string Permitted = """
        {"user":"shop","role":"none","hasPassword":true,"permissions":[
        {"vhost":"test","configure":"x","write":"x","read":""},{"vhost":"/","configure":"c","write":"w","read":"r"}],
        "topicPermissions":[{"vhost":"/","exchange":"amq.topic","write":"^a","read":""}]}
        """;

    private const string Token = """
        {"id":"3fa9","user":"shop","description":"web","expiresMs":1805968800000,"token":"rmq_secret"}
        """;

    [Fact]
    public async Task A_new_user_gets_a_generated_password_that_is_alone_on_standard_output()
    {
        using FakeApi api = WithoutUser().On($"PUT {Path}", Bare, 201).On($"PUT {Path}/permissions/%2F", Permitted);

        (int code, string output, string error) = await api.RunAsync("user", "add", "shop", "--all", "--role", "monitor");

        (code, error).ShouldBe((0, "added; the password of shop is shown only now:\n"));
        output.ShouldMatch("^[A-Za-z0-9]{30}\n$");
        api.Requests.ShouldBe(
        [
            $"GET {Path}", $$"""PUT {{Path}} {"password":"{{output.TrimEnd()}}","role":"monitor"}""",
            $$"""PUT {{Path}}/permissions/%2F {"configure":".*","write":".*","read":".*"}""",
        ]);
    }

    [Fact]
    public async Task A_password_is_read_from_standard_input_and_missing_permissions_are_pointed_out()
    {
        using FakeApi api = WithoutUser().On($"PUT {Path}", Bare, 201);

        (int code, string output, string error) =
            await Commands.RunAsync(" two words \r\n", [], ["user", "add", "shop", "--password-stdin", "--url", api.Url]);

        (code, output).ShouldBe((0, "added\n"));
        error.ShouldContain("raftmq user set shop --all");
        api.Requests.Last().ShouldBe($$"""PUT {{Path}} {"password":" two words "}""");
    }

    [Theory]
    [InlineData("user add shop --read (", 2, "--read: ")]
    [InlineData("user add shop --all --read x", 2, "--all and --read exclude each other")]
    [InlineData("user add shop --vhost test", 2, "--vhost permits nothing by itself")]
    [InlineData("user add shop --vhost test --all", 6, "raftmq vhost create test")]
    [InlineData("user add shop --role root", 2, "--role must be none, monitor, operator or admin")]
    [InlineData("user add anna", 6, "the user anna exists")]
    [InlineData("user set shop", 2, "no change is given")]
    [InlineData("user set shop --all --password-stdin", 2, "one line of 8 to 256 characters")]
    [InlineData("user set shop --new-password --no-password", 2, "exclude each other")]
    [InlineData("user set shop --revoke --all", 2, "--revoke removes all patterns")]
    [InlineData("token create shop --expires 90", 2, "--expires must be a duration from")]
    [InlineData("token create shop --expires 3651d", 2, "from 1s to 3650d")]
    [InlineData("token revoke rmq_secret", 2, "not the token itself")]
    public async Task A_wrong_command_changes_nothing(string command, int expected, string words)
    {
        using FakeApi api = WithoutUser().On("GET /v1/users/anna", Bare).On("GET /v1/vhosts", """{"vhosts":[{"vhost":"/"}]}""");

        (int code, string output, string error) = await api.RunAsync(command.Split(' '));

        (code, output).ShouldBe((expected, ""));
        error.ShouldContain(words);
        api.Requests.ShouldAllBe(request => request.StartsWith("GET ", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Patterns_that_are_not_named_stay_and_the_password_changes_last()
    {
        using FakeApi api = new FakeApi()
            .On($"GET {Path}", Permitted).On($"PUT {Path}/permissions/%2F", Permitted).On($"PATCH {Path}", Permitted);

        (await api.RunAsync("user", "set", "shop", "--configure", "none", "--write", "^a$", "--no-password"))
            .ShouldBe((0, "changed\n", ""));

        api.Requests.Skip(1).ShouldBe(
        [
            $$"""PUT {{Path}}/permissions/%2F {"configure":"","write":"^a$","read":"r"}""",
            $$"""PATCH {{Path}} {"password":""}""",
        ]);
    }

    [Fact]
    public async Task Users_are_listed_with_one_line_for_each_virtual_host()
    {
        using FakeApi api = new FakeApi().On("GET /v1/users", $$"""{"users":[{{Bare}},{{Permitted}}]}""");

        (await api.RunAsync("user", "list")).ShouldBe(
            (0, "user\trole\tpassword\tvhost\tconfigure\twrite\tread\n"
                + "shop\tnone\tyes\tnone\tnone\tnone\tnone\nshop\tnone\tyes\ttest\tx\tx\tnone\nshop\tnone\tyes\t/\tc\tw\tr\n"
                + "shop\tnone\tyes\t/ (topics of amq.topic)\tnone\t^a\tnone\n",
                ""));
    }

    [Fact]
    public async Task A_user_that_an_unanswered_request_has_created_gets_the_printed_password()
    {
        using FakeApi api = WithoutUser()
            .On($"PUT {Path}", Unknown, 504).On($"PUT {Path}", """{"title":"Exists","code":"user-exists"}""", 409)
            .On($"PATCH {Path}", Bare);

        (int code, string output, string error) = await api.RunAsync("user", "add", "shop", "--json");

        code.ShouldBe(0, error);
        api.Requests.Last().ShouldBe($$"""PATCH {{Path}} {"password":"{{JsonElement.Parse(output).GetProperty("password")}}"}""");
    }

    [Fact]
    public async Task A_user_that_somebody_else_has_just_created_is_not_changed()
    {
        using FakeApi api = WithoutUser().On($"PUT {Path}", """{"title":"Exists","code":"user-exists"}""", 409);

        (await api.RunAsync("user", "add", "shop")).ShouldBe((6, "", "raftmq: exists\n"));
    }

    [Fact]
    public async Task A_generated_password_that_may_be_in_force_is_printed()
    {
        using FakeApi api = new FakeApi().On($"PATCH {Path}", Unknown, 504).On($"PATCH {Path}", "{}", 401);

        (int code, string output, string error) = await api.RunAsync("user", "set", "shop", "--new-password");

        code.ShouldBe(7);
        error.ShouldContain("the cluster may have stored this new password");
        api.Requests.Last().ShouldBe($$"""PATCH {{Path}} {"password":"{{output.TrimEnd()}}"}""");
    }

    [Fact]
    public async Task A_script_must_confirm_the_removal_of_a_user()
    {
        using var api = new FakeApi();

        (await api.RunAsync("user", "remove", "shop")).ShouldBe(
            (2, "", "raftmq: the user shop will be removed permanently, with all permissions and tokens "
                + $"({api.Url.TrimEnd('/')}); add --yes to confirm it\n"));
        api.Requests.ShouldBeEmpty();
    }

    [Fact]
    public async Task A_missing_user_counts_as_removed_only_after_an_unanswered_request()
    {
        using FakeApi api = new FakeApi().On($"DELETE {Path}", Unknown, 504).On($"DELETE {Path}", Missing, 404);

        (await api.RunAsync("user", "remove", "shop", "--yes")).Output.ShouldBe("removed\n");
        (await api.RunAsync("user", "remove", "shop", "--yes")).ShouldBe((6, "", "raftmq: no such user\n"));
        api.Keys.ShouldAllBe(key => key == null);
    }

    [Fact]
    public async Task Tokens_are_created_listed_and_revoked()
    {
        using FakeApi api = new FakeApi()
            .On("POST /v1/tokens", Token, 201).On("GET /v1/tokens", $$"""{"tokens":[{{Token}}]}""")
            .On("DELETE /v1/tokens/3fa9", "{}");

        (await api.RunAsync("token", "create", "shop", "--expires", "2h", "--description", "web")).ShouldBe(
            (0, "rmq_secret\n", "created the token 3fa9 of shop, valid until 2027-03-25 10:00:00 UTC; it is shown only now:\n"));
        (await api.RunAsync("token", "list")).ShouldBe(
            (0, "id\tuser\texpires\tdescription\n3fa9\tshop\t2027-03-25 10:00:00 UTC\tweb\n", ""));
        (await api.RunAsync("token", "revoke", "3fa9")).ShouldBe((0, "revoked\n", ""));
        api.Requests.First().ShouldBe("""POST /v1/tokens {"user":"shop","description":"web","expiresInMs":7200000}""");
    }

    [Fact]
    public async Task A_token_is_not_created_a_second_time_after_an_unknown_outcome()
    {
        using FakeApi api = new FakeApi().On("POST /v1/tokens", Unknown, 504).On("POST /v1/tokens", Token, 201);

        (int code, string output, string error) = await api.RunAsync("token", "create", "shop");

        (code, output).ShouldBe((6, ""));
        error.ShouldContain("raftmq token list");
    }

    private static FakeApi WithoutUser() => new FakeApi().On($"GET {Path}", Missing, 404);
}
