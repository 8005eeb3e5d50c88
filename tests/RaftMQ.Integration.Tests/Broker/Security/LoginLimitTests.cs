using System.Diagnostics;
using System.Net;
using RaftMQ.Broker;
using RaftMQ.Broker.Problems;
using RaftMQ.Broker.Security;
using RaftMQ.Contracts;
using RaftMQ.Testing.Http;
using static RaftMQ.Testing.Http.SecuredService;

namespace RaftMQ.Integration.Tests.Broker.Security;

/// <summary>Who may log in from where, and how often. The addresses are never connected to.</summary>
public sealed class LoginLimitTests
{
    private const string Refused = "not-authenticated";
    private const string Blocked = "security.maxFailedLogins";
    private const string Nat = "192.0.2.1";

    [Theory]
    [InlineData(Reach.ThisMachine, "127.0.0.1", "ok")]
    [InlineData(Reach.ThisMachine, "::1", "ok")]
    [InlineData(Reach.ThisMachine, "::ffff:127.0.0.1", "ok")]
    [InlineData(Reach.ThisMachine, "192.0.2.1", Refused)]
    [InlineData(Reach.Nowhere, "127.0.0.1", Refused)]
    [InlineData(Reach.Anywhere, "192.0.2.1", "ok")]
    public async Task The_guest_may_log_in_from_where_the_setting_says(Reach guest, string address, string expected)
    {
        await using SecuredService node =
            await StartAsync(options => options with { Policy = AccessPolicy.ForDevelopment with { Guest = guest } });

        (await node.TryAsync(address, "guest", "guest")).ShouldBe(expected);
        (await node.TryAsync(address, null, null)).ShouldBe(expected);
        (await node.TryAsync(address, "guest", "other")).ShouldBe(Refused);
    }

    [Fact]
    public async Task A_loopback_user_may_log_in_only_from_this_machine()
    {
        await using SecuredService node =
            await StartAsync(options => options with { Policy = new() { Guest = Reach.Anywhere, LoopbackUsers = ["guest"] } });

        (await node.TryAsync("127.0.0.1", "guest", "guest")).ShouldBe("ok");
        (await node.TryAsync("192.0.2.1", "guest", "guest")).ShouldBe(Refused);
    }

    [Theory]
    [InlineData(4, typeof(ProblemException))]
    [InlineData(6, typeof(OperationCanceledException))]
    public async Task The_password_of_a_client_that_has_left_is_checked_only_after_a_short_wait(int seconds, Type expected)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(1);
        await cluster.BrokerOf(1).LogInAsync(new Credentials(null), new LeavingClient(default));
        var leader = new TaskCompletionSource();
        cluster.Node.ReadyToRead = leader.Task;
        cluster.Clock.Freeze();
        using var left = new CancellationTokenSource();
        var wrong = new Credentials(null) { User = "nobody", Secret = "wrong password" };
        Task login = cluster.BrokerOf(1).LogInAsync(wrong, new LeavingClient(left.Token)).AsTask();
        await TestCluster.EventuallyAsync(() => cluster.Node.PausedReads > 0);

        await left.CancelAsync();
        cluster.Clock.Advance(TimeSpan.FromSeconds(seconds));
        leader.SetResult();

        (await Record.ExceptionAsync(() => login)).ShouldBeOfType(expected);
    }

    [Fact]
    public async Task After_ten_failures_even_the_right_password_waits_for_the_end_of_the_minute()
    {
        await using SecuredService node = await StartAsync();
        (await node.As("admin").Get("/v1/whoami")).Status.ShouldBe(200);
        for (int i = 0; i < 10; i++)
        {
            (await node.As("admin", $"guess {i}").Get("/v1/whoami")).Status.ShouldBe(401);
        }

        node.Clock.AdvanceTo(TimeSpan.FromSeconds(45));
        Reply blocked = await node.As("admin").Get("/v1/whoami");
        blocked.ShouldBeProblem(Reason.TooManyFailedLogins, "security.maxFailedLogins");
        blocked.Header("Retry-After").ShouldBe("15");
        node.Clock.AdvanceTo(TimeSpan.FromSeconds(60));
        (await node.As("admin").Get("/v1/whoami")).Status.ShouldBe(200);
    }

    [Theory]
    [InlineData(1, "admin", "the old password")]
    [InlineData(100, "admin", "the old password")]
    [InlineData(1, "removed", "the old password")]
    [InlineData(1, null, "a revoked token")]
    public async Task Programs_that_repeat_old_credentials_lock_nobody_out(int addresses, string? user, string secret)
    {
        await using SecuredService node = await StartAsync();

        string[] results =
            await Task.WhenAll(Enumerable.Range(0, 100).Select(i => node.TryAsync($"192.0.2.{i % addresses}", user, secret)));

        results.ShouldAllBe(result => result == Refused);
        (await node.TryAsync("192.0.2.0", "admin", Password)).ShouldBe("ok");

        // A further repetition does not even read from the cluster.
        node.Http.Node.Prescribed = new(Replica.Requests.RequestOutcome.NoLeader, null);
        (await node.TryAsync("192.0.2.0", user, secret)).ShouldBe(Refused);
    }

    [Fact]
    public async Task A_password_that_was_tried_too_early_works_as_soon_as_it_is_set()
    {
        await using SecuredService node = await StartAsync();
        await node.AddUserAsync("shop");
        (await node.TryAsync("192.0.2.1", "shop", "the next password")).ShouldBe(Refused);

        await node.As("admin").Put("/api/users/shop", """{"password": "the next password", "tags": ""}""");

        (await node.TryAsync("192.0.2.1", "shop", "the next password")).ShouldBe("ok");
    }

    [Fact]
    public void A_guess_does_not_begin_while_the_open_ones_would_reach_the_limit()
    {
        var failures = new FailedLogins(new AccessOptions { MaxFailedLogins = 2 }, TimeProvider.System);
        bool Begin() => failures.TryBeginGuess(IPAddress.Loopback, "admin");

        (Begin(), Begin(), Begin()).ShouldBe((true, true, false));
        failures.EndGuess(IPAddress.Loopback, "admin");
        Begin().ShouldBeTrue();
    }

    [Fact]
    public async Task Guesses_at_the_same_time_count_too()
    {
        await using SecuredService node = await StartAsync();

        string[] results = await Task.WhenAll(Enumerable.Range(0, 200).Select(i => node.TryAsync("192.0.2.1", "admin", $"{i}")));

        results.Count(result => result == Refused).ShouldBe(10);
    }

    [Theory]
    [InlineData("admin")]
    [InlineData("never-logged-in")]
    [InlineData("unknown")]
    public async Task No_name_is_blocked_before_its_open_guesses_have_failed(string name)
    {
        await using SecuredService node = await StartAsync();
        await node.AddUserAsync("never-logged-in");
        var read = new TaskCompletionSource();
        node.Http.Node.ReadyToRead = read.Task;

        Task<string>[] logins =
            [.. Enumerable.Range(0, 12).Select(i => node.TryAsync("192.0.2.1", name, i < 11 ? $"{i}" : Password))];

        logins.ShouldAllBe(login => !login.IsCompleted);
        read.SetResult();
        (await Task.WhenAll(logins)).ShouldBe([.. Enumerable.Repeat(Refused, 10), Blocked, Blocked]);
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(64, 1)]
    [InlineData(1, 64)]
    public async Task Many_first_logins_at_the_same_time_succeed(int users, int addresses)
    {
        await using SecuredService node = await StartAsync();
        for (int i = 0; i < users; i++)
        {
            await node.AddUserAsync($"user{i}");
        }

        var read = new TaskCompletionSource();
        node.Http.Node.ReadyToRead = read.Task;

        Task<string>[] logins =
            [.. Enumerable.Range(0, 64).Select(i => node.TryAsync($"192.0.2.{i % addresses}", $"user{i % users}", Password))];
        read.SetResult();

        (await Task.WhenAll(logins)).ShouldAllBe(result => result == "ok");
    }

    [Fact]
    public async Task A_login_succeeds_although_another_login_creates_the_first_user_during_its_read()
    {
        await using SecuredService node = await StartAsync();
        var (hasRead, mayGoOn) = (new TaskCompletionSource(), new TaskCompletionSource());
        node.Http.Node.AfterRead = () => hasRead.TrySetResult() ? mayGoOn.Task : Task.CompletedTask;
        Task<string> overtaken = node.TryAsync("192.0.2.1", "admin", Password);
        await hasRead.Task;

        (await node.TryAsync("192.0.2.2", "admin", Password)).ShouldBe("ok");
        mayGoOn.SetResult();

        (await overtaken).ShouldBe("ok");
    }

    [Fact]
    public async Task Guesses_count_although_the_client_does_not_wait_for_the_response()
    {
        await using SecuredService node = await StartAsync();
        (await node.TryAsync("192.0.2.1", "admin", Password)).ShouldBe("ok");
        for (int i = 0; i < 10; i++)
        {
            var guess = new Credentials(IPAddress.Parse("192.0.2.1")) { User = "admin", Secret = $"guess {i}" };
            await Should.ThrowAsync<ProblemException>(
                node.Access.LogInAsync(guess, new PlainConnection(new CancellationToken(canceled: true))).AsTask());
        }

        (await node.TryAsync("192.0.2.1", "admin", Password)).ShouldBe("security.maxFailedLogins");
    }

    [Theory]
    [InlineData("localhost:8080", 200)]
    [InlineData("127.0.0.1:8080", 200)]
    [InlineData("[::1]:8080", 200)]
    [InlineData("rebound.example:8080", 401)]
    [InlineData("127.0.0.1.example", 401)]
    public async Task A_web_page_that_points_its_name_at_this_machine_is_no_guest(string host, int status)
    {
        await using SecuredService node = await StartAsync(options => options with { Policy = AccessPolicy.ForDevelopment });
        using var browser = new HttpClient { DefaultRequestHeaders = { Host = host } };

        using HttpResponseMessage response =
            await browser.GetAsync($"http://{node.Http.Address}/v1/whoami", TestContext.Current.CancellationToken);

        ((int)response.StatusCode).ShouldBe(status);
    }

    [Fact]
    public async Task Many_addresses_cannot_guess_and_cannot_lock_the_user_out()
    {
        await using SecuredService node = await StartAsync();
        (await node.TryAsync("198.51.100.1", "admin", Password)).ShouldBe("ok");
        for (int i = 0; i < 30; i++)
        {
            (await node.TryAsync($"192.0.2.{i}", "admin", $"guess {i}")).ShouldBe(Refused);
        }

        (await node.TryAsync("192.0.2.99", "admin", Password)).ShouldBe("security.maxFailedLoginsPerUser");
        (await node.TryAsync("198.51.100.1", "admin", Password)).ShouldBe("ok");
    }

    [Fact]
    public async Task At_the_limit_of_a_network_its_right_passwords_and_valid_tokens_still_work()
    {
        await using SecuredService node = await StartAsync();
        (_, string token) = await node.AddTokenAsync("admin");
        for (int i = 0; i < 30; i++)
        {
            (await node.TryAsync($"2001:db8::{i}", $"user {i}", "guess")).ShouldBe(Refused);
        }

        (await node.TryAsync("2001:db8::99", "admin", Password)).ShouldBe("ok");
        (await node.TryAsync("2001:db8::99", null, "a wrong token")).ShouldBe("security.maxFailedLoginsPerAddress");
        (await node.TryAsync("2001:db8::99", null, token)).ShouldBe("ok");
        (await node.TryAsync("2001:db8:1::1", "admin", Password)).ShouldBe("ok");
    }

    [Theory]
    [InlineData("shop")]
    [InlineData("unknown")]
    public async Task At_its_limit_an_address_gets_ten_guesses_a_second_and_the_right_password_waits_too(string name)
    {
        await using SecuredService node = await StartAtLimitAsync();
        var read = new TaskCompletionSource();
        node.Http.Node.ReadyToRead = read.Task;
        Task<string>[] guesses = [.. Enumerable.Range(0, 9).Select(i => node.TryAsync(Nat, name, $"guess {i}"))];
        Task<string> right = node.TryAsync(Nat, "admin", Password);
        (await node.TryAsync("192.0.2.2", "admin", Password)).ShouldBe("ok");
        right.IsCompleted.ShouldBeFalse();

        long began = Stopwatch.GetTimestamp();
        read.SetResult();

        (await Task.WhenAll(guesses)).ShouldAllBe(result => result == Refused);
        Stopwatch.GetElapsedTime(began).TotalSeconds.ShouldBeInRange(0.85, 20);
        (await right).ShouldBe("ok");
        (await node.TryAsync(Nat, name, "the tenth guess")).ShouldBe(Refused);
        (await node.TryAsync(Nat, name, Password)).ShouldBe(Blocked);
    }

    [Fact]
    public async Task A_retired_device_is_checked_only_once_and_a_generated_password_does_not_wait()
    {
        await using SecuredService node = await StartAtLimitAsync();
        string generated = GeneratedPassword.Create();
        await node.As("admin").Put("/v1/users/device", $$"""{"password": "{{generated}}"}""");
        node.Clock.Advance(TimeSpan.FromMinutes(2));
        (await node.TryAsync(Nat, "another", "old")).ShouldBe(Refused);
        var read = new TaskCompletionSource();
        node.Http.Node.ReadyToRead = read.Task;
        Task<string> inTurn = node.TryAsync(Nat, "a third", "old");

        (await node.TryAsync(Nat, "retired", "old")).ShouldBe(Refused);
        (await node.TryAsync(Nat, "device", generated)).ShouldBe("ok");

        inTurn.IsCompleted.ShouldBeFalse();
        read.SetResult();
        (await inTurn).ShouldBe(Refused);
    }

    [Theory]
    [InlineData("Basic")]
    [InlineData("Basic !")]
    [InlineData("Basic YWRtaW4=")]
    [InlineData("Digest a")]
    [InlineData("Bearer")]
    public async Task A_wrong_header_does_not_make_a_guest(string header)
    {
        await using SecuredService node = await StartAsync(options => options with { Policy = AccessPolicy.ForDevelopment });
        node.Http.Authorization = System.Net.Http.Headers.AuthenticationHeaderValue.Parse(header);

        (await node.Http.Get("/v1/whoami")).Status.ShouldBe(401);
    }

    /// <summary>A measurement. Prints the login times as multiples of the time for admin.</summary>
    [Fact(Explicit = true)]
    public async Task An_unknown_user_takes_as_long_as_a_wrong_password()
    {
        await using SecuredService node = await StartAsync(options => options with
        {
            AdminPasswordHash = PasswordHash.Of(Password, HashCost.Pbkdf2),
            PasswordCost = HashCost.Pbkdf2,
        });
        await node.As("admin").Put("/v1/users/without-password", "{}");
        await node.As("admin").Put(
            "/api/users/weak", """{"password_hash": "tqHA/XUuljI0nEZ0bi7KPY8pET2fZNDKJCNOuPuekCznpy0W"}""");
        string[] users = ["admin", "unknown", "without-password", "weak"];
        Dictionary<string, List<double>> times = users.ToDictionary(user => user, _ => new List<double>());
        for (int i = 0; i < 21 * users.Length; i++)
        {
            long began = Stopwatch.GetTimestamp();
            (await node.TryAsync($"192.0.2.{i}", users[i % users.Length], "guess")).ShouldBe(Refused);
            times[users[i % users.Length]].Add(Stopwatch.GetElapsedTime(began).TotalMilliseconds);
        }

        // The times of a round are compared, because the speed of the machine changes.
        double[] ratios = [.. users.Select(user =>
            times[user].Zip(times["admin"], (own, admin) => own / admin).Order().ElementAt(10))];
        TestContext.Current.TestOutputHelper!.WriteLine(
            string.Join(", ", users.Zip(ratios, (user, ratio) => $"{user} {ratio:F3}")));
        (ratios.Max() / ratios.Min()).ShouldBeLessThan(1.1);
    }

    private static async Task<SecuredService> StartAtLimitAsync()
    {
        SecuredService node = await StartAsync(options => options with { MaxFailedLoginsPerAddress = 1 });
        await node.AddUserAsync("shop");
        (await node.TryAsync(Nat, "retired", "old")).ShouldBe(Refused);
        return node;
    }

    private sealed record LeavingClient(CancellationToken Aborted) : IClientConnection
    {
        public string Protocol => "test";

        public object Id => this;
    }
}
