using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using RaftMQ.Broker.Security;
using RaftMQ.Queues.Users;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Broker.Security;

/// <summary>Which hash a password gets, with the costs of a real node.</summary>
public sealed class PasswordsTests
{
    /// <summary>The reference implementation of Argon2 has computed this hash of "pässword".</summary>
    private const string Reference = "argon2id$5,7168$c2l4dGVlbiBzYWx0IGIuLg==$/I6gbrSshsVLlJ1/uGx+CdtRsPhM1AXdU9QOeuN//34=";

    [Fact]
    public void A_hash_of_the_reference_implementation_matches_only_its_password()
    {
        PasswordHash.Matches("pässword", Reference).ShouldBeTrue();
        PasswordHash.Matches("password", Reference).ShouldBeFalse();
        PasswordHash.Matches("", "").ShouldBeFalse();
    }

    [Theory]
    [InlineData(1, 8, "")]
    [InlineData(3, 13, "pässword")]
    [InlineData(5, 700, "a password")]
    public void The_native_and_the_managed_library_compute_the_same_hash(int passes, int kibibytes, string password)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "the portable program has no libsodium for macOS");
        (byte[] native, byte[] managed) = (new byte[32], new byte[32]);
        (byte[] input, byte[] salt) = (Encoding.UTF8.GetBytes(password), RandomNumberGenerator.GetBytes(16));

        Argon2.Derive(input, salt, new HashCost(passes, kibibytes), native);
        Argon2.DeriveInManagedCode(input, salt, new HashCost(passes, kibibytes), managed);

        Argon2.HasSodium.ShouldBeTrue();
        native.ShouldBe(managed);
    }

    [Theory]
    [InlineData("11,7168")]
    [InlineData("5,1000000")]
    [InlineData("5,7")]
    [InlineData("0,7168")]
    [InlineData("5")]
    public void A_hash_with_a_cost_that_could_occupy_or_break_the_node_is_not_valid(string cost) =>
        PasswordHash.IsValid(Reference.Replace("5,7168", cost, StringComparison.Ordinal)).ShouldBeFalse();

    [Fact]
    public void A_generated_password_is_recognized_until_one_character_changes()
    {
        string password = GeneratedPassword.Create();

        GeneratedPassword.IsGenerated(password).ShouldBeTrue();
        Enumerable.Range(0, password.Length)
            .ShouldAllBe(place => !GeneratedPassword.IsGenerated(password.Remove(place, 1).Insert(place, "0")));
        GeneratedPassword.Create().ShouldNotBe(password);
    }

    [Theory]
    [InlineData(true, "pbkdf2-sha256$1$")]
    [InlineData(false, "argon2id$5,7168$")]
    public async Task Only_a_generated_password_gets_a_fast_hash(bool isGenerated, string prefix)
    {
        await using SecuredService node = await SecuredService.StartAsync(options => options with { PasswordCost = null });
        string password = isGenerated ? GeneratedPassword.Create() : new string('a', GeneratedPassword.Create().Length);

        await node.As("admin").Put("/v1/users/app", JsonSerializer.Serialize(new { password }));

        await TestCluster.EventuallyAsync(() => HashOf(node) is not null);
        HashOf(node).ShouldStartWith(prefix);
        (await node.TryAsync("10.0.0.1", "app", password)).ShouldBe("ok");
        (await node.TryAsync("10.0.0.1", "app", GeneratedPassword.Create())).ShouldNotBe("ok");
    }

    [Fact]
    public async Task After_a_restart_a_generated_password_needs_no_turn_for_a_slow_hash()
    {
        await using SecuredService node = await SecuredService.StartAsync(options => options with { PasswordCost = null });
        string password = GeneratedPassword.Create();
        var user = new Queues.Users.User("app", default, PasswordHash.Of(password, HashCost.Fast));

        node.Access.Passwords.IsVerified(user, GeneratedPassword.Create()).ShouldBeNull("a wrong password takes its time");
        node.Access.Passwords.IsVerified(user, password).ShouldBe(true);
    }

    [Fact, Slow]
    public async Task The_first_login_replaces_a_hash_of_release_0_1_0()
    {
        await using SecuredService node = await SecuredService.StartAsync(options => options with { PasswordCost = null });
        string old = PasswordHash.Of("chosen by a team", HashCost.Pbkdf2);
        old.ShouldStartWith("pbkdf2-sha256$600000$");
        await Amqp.SecuredCluster.DoAsync(node.Http.Cluster, new SetUser("app") { PasswordHash = old });

        (await node.TryAsync("10.0.0.1", "app", "chosen by a team")).ShouldBe("ok");

        await TestCluster.EventuallyAsync(() => HashOf(node)?.StartsWith("argon2id$", StringComparison.Ordinal) == true);
        PasswordHash.Matches("chosen by a team", HashOf(node)!).ShouldBeTrue();
    }

    private static string? HashOf(SecuredService node) => node.Access.Accounts.Latest.FindUser("app")?.PasswordHash;
}
