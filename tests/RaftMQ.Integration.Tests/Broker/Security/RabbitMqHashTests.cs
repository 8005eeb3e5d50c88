using System.Text.Json;
using RaftMQ.Broker.Definitions;
using RaftMQ.Queues.Users;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Broker.Security;

/// <summary>Users with a password hash of RabbitMQ. RabbitMQ 4.2 accepts <see cref="Secret"/> for each hash here.</summary>
public sealed class RabbitMqHashTests : IAsyncLifetime
{
    private const string Secret = "pässword";
    private const string Sha256 = "c2FsdOorEbhS1T9W/KsOby6ERPqJQ342yUTLspM2aOl1JRO4";
    private const string Sha512 =
        "c2FsdAvYK3Jf1p8B5x3bUdrNOs/GIyScSGOUUoL/SU7xSefS07NzR8+b2rW5nuoJ8RKx/5HPIX4HVunNvurLgtJny/0=";
    private const string Md5 = "c2FsdOqwpAhCD0uKD++LAzViKPs=";

    private SecuredService _node = null!;

    private User Stored => _node.Access.Accounts.Latest.FindUser("app")!;

    public async ValueTask InitializeAsync() => _node = await SecuredService.StartAsync();

    public ValueTask DisposeAsync() => _node.DisposeAsync();

    [Theory]
    [InlineData("sha256", Sha256)]
    [InlineData("sha512", Sha512)]
    [InlineData("md5", Md5)]
    public async Task A_hash_reads_back_until_the_first_login_replaces_it(string function, string hash)
    {
        string algorithm = $"rabbit_password_hashing_{function}";
        await PutAsync(new { password_hash = hash, hashing_algorithm = algorithm, tags = "" });

        (await StatusAsync("wrong")).ShouldBe(401);
        JsonElement shown = (await _node.As("admin").Get("/api/users/app")).Json;
        ($"{shown.GetProperty("password_hash")}", $"{shown.GetProperty("hashing_algorithm")}").ShouldBe((hash, algorithm));
        (await StatusAsync(Secret)).ShouldBe(200);

        await ReplacedAsync();
        (await _node.As("admin").Get("/api/users/app")).Body.ShouldNotContain(hash[..8]);
        (await StatusAsync(Secret)).ShouldBe(200);
        (await StatusAsync("wrong")).ShouldBe(401);
        (await StatusAsync($"rabbitmq${algorithm}${hash}")).ShouldBe(401);
    }

    [Fact]
    public async Task Neither_the_replacement_nor_the_same_password_ends_a_token_or_writes_again()
    {
        await PutAsync(new { password_hash = Sha256, tags = "" });
        string token = $"{(await _node.As("app", Secret).Post("/v1/login")).Json.GetProperty("token")}";
        await ReplacedAsync();
        (ulong, ulong) before = _node.Http.Node.State;

        await PutAsync(new { password_hash = Sha256, tags = "" });
        await PutAsync(new { password = Secret, tags = "" });

        _node.Http.Node.State.ShouldBe(before);
        (await _node.With(token).Get("/v1/whoami")).Status.ShouldBe(200);

        // This hash has the same salt, but belongs to another password.
        await PutAsync(new { password_hash = Sha256[..^4] + "AAAA", tags = "" });
        (await _node.With(token).Get("/v1/whoami")).Status.ShouldBe(401);
        (await StatusAsync(Secret)).ShouldBe(401);
    }

    [Fact]
    public async Task An_exported_user_keeps_its_replaced_hash()
    {
        await PutAsync(new { password_hash = Sha256, tags = "" });
        await StatusAsync(Secret);
        await ReplacedAsync();

        (await _node.As("admin").Put("/api/users/copy", UserJson.Export(Stored).ToJsonString())).Status.ShouldBe(201);

        (await _node.As("copy", Secret).Get("/v1/whoami")).Status.ShouldBe(200);
    }

    [Theory]
    [InlineData("3.5.7", Md5)]
    [InlineData("3.13.1", Sha256)]
    public void The_version_of_a_file_decides_the_default_algorithm(string version, string hash)
    {
        var fields = new ManagementFields(JsonSerializer.SerializeToElement(new { password_hash = hash }));
        List<string> warnings = [];

        UserJson.Read("app", fields, warnings.Add, version);

        warnings.ShouldBeEmpty();
    }

    [Theory]
    [InlineData("abcd", null)]
    [InlineData(Md5, null)]
    [InlineData(Sha256, "SHA$256")]
    public async Task A_hash_that_no_password_matches_is_stored_with_a_warning(string hash, string? algorithm)
    {
        Reply reply = await PutAsync(new { password_hash = hash, hashing_algorithm = algorithm });

        reply.Header("RaftMQ-Warning")!.ShouldContain("the password_hash has the wrong length");
        (await StatusAsync(Secret)).ShouldBe(401);
        (await _node.As("admin").Get("/api/users/app")).Body.ShouldContain(hash);
    }

    [Theory]
    [InlineData("""{"password_hash": "a clear password!"}""", "not base64")]
    [InlineData("""{"password_hash": "abcd", "password": "p"}""", "only one")]
    [InlineData("""{"raftmq_password_hash": "pbkdf2-sha256$1$a$b"}""", "damaged")]
    public async Task A_wrong_hash_is_refused(string body, string words)
    {
        Reply reply = await _node.As("admin").Put("/api/users/app", body);

        reply.Status.ShouldBe(400);
        reply.Body.ShouldContain(words);
    }

    [Fact]
    public async Task An_empty_hash_removes_the_password()
    {
        await PutAsync(new { password = Secret });

        await PutAsync(new { password_hash = "" });

        (await StatusAsync(Secret), await StatusAsync("")).ShouldBe((401, 401));
    }

    private async Task<Reply> PutAsync(object user)
    {
        Reply reply = await _node.As("admin").Put("/api/users/app", JsonSerializer.Serialize(user));
        reply.Status.ShouldBeOneOf([201, 204], reply.Body);
        return reply;
    }

    private async Task<int> StatusAsync(string password) => (await _node.As("app", password).Get("/v1/whoami")).Status;

    private Task ReplacedAsync() =>
        Eventually.TrueAsync(() => UserJson.HasOwnHash(Stored), () => "the weak hash is still stored");
}
