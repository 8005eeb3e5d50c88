using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Snapshots;
using RaftMQ.Queues.Users;

namespace RaftMQ.Queues.Tests.Rules;

/// <summary>Users, permissions and tokens in the state.</summary>
public sealed class AccountChangesTests
{
    private readonly TestEngine _engine = new();

    public AccountChangesTests()
    {
        _engine.Do(new CreateVirtualHost(Utf8Text.Of("other")) { Description = new string('d', 1_000), Tags = "a,b" });
        foreach (string user in new[] { "ada", "bob" })
        {
            _engine.Do(new SetUser(user) { PasswordHash = "hash", Role = UserRole.Monitor });
            _engine.Do(new SetPermission(new Permission(user, 0, "a", "b", "ü")));
            _engine.Do(new SetPermission(new Permission(user, 1, "", "", "")));
            _engine.Do(new SetTopicPermission(new TopicPermission(user, 0, "events", "a", "ü")));
            _engine.Do(new SetTopicPermission(new TopicPermission(user, 1, "events", "", "")));
            _engine.Do(new AddToken(new Token($"of {user}", user, "hash", _engine.Now + 1_000, "a test")));
        }
    }

    private Accounts Accounts => _engine.Engine.Accounts;

    [Fact]
    public void A_snapshot_has_all_of_them()
    {
        _engine.Do(new SetUser(User.FirstAdmin));
        _engine.Do(new DeleteUser(User.FirstAdmin));
        _engine.Do(new SetUser(User.Guest));
        _engine.Do(new DeleteUser(User.Guest));
        EngineSnapshot snapshot = _engine.Engine.Capture();
        ReadOnlyMemory<byte>[] chunks = [.. snapshot.Encode(16).Select(chunk => (ReadOnlyMemory<byte>)chunk.ToArray())];

        Accounts restored = QueueEngine.Restore(chunks, snapshot.StateHash, snapshot.Features).Accounts;

        restored.Users.ShouldBe(Accounts.Users);
        restored.Permissions.ShouldBe(Accounts.Permissions);
        restored.Tokens.ShouldBe(Accounts.Tokens);
        restored.TopicPermissions.ShouldBe(Accounts.TopicPermissions);
        restored.HasTopicPermissions("ada").ShouldBeTrue();
        (restored.Version, restored.HasHadFirstAdmin, restored.HasHadGuest).ShouldBe((Accounts.Version, true, true));
        QueueEngine.Restore(chunks, snapshot.StateHash, snapshot.Features).VirtualHosts()
            .ShouldBe(_engine.Engine.VirtualHosts());
        chunks.Sum(chunk => (long)chunk.Length).ShouldBeLessThanOrEqualTo(_engine.Engine.MaxSnapshotBytes);
        Should.Throw<FormatException>(() => QueueEngine.Restore(chunks[..^1], snapshot.StateHash, snapshot.Features));
    }

    [Fact]
    public void A_change_keeps_what_it_does_not_name()
    {
        _engine.Do(new SetUser("ada") { Role = UserRole.Admin }).Declared.IsNew.ShouldBeFalse();
        _engine.Do(new SetUser("bob") { PasswordHash = "" });

        Accounts.Users.Select(user => (user.Name, user.Role, user.PasswordHash))
            .ShouldBe([("ada", UserRole.Admin, "hash"), ("bob", UserRole.Monitor, "")]);
    }

    [Fact]
    public void A_stronger_hash_keeps_the_version_of_the_password_and_never_undoes_a_new_password()
    {
        long version = Accounts.FindUser("ada")!.PasswordVersion;
        var stronger = new SetUser("ada", UserCondition.IfSamePassword) { PasswordHash = "strong", PasswordVersion = version };

        _engine.Do(stronger).Refusal.ShouldBe(Refusal.None);
        Accounts.FindUser("ada").ShouldBe(new User("ada", UserRole.Monitor, "strong") { PasswordVersion = version });

        _engine.Do(new SetUser("ada") { PasswordHash = "new" });
        _engine.Do(stronger).Refusal.ShouldBe(Refusal.NoSuchUser);
        _engine.Do(new DeleteUser("ada"));
        _engine.Do(stronger).Refusal.ShouldBe(Refusal.NoSuchUser);
    }

    [Fact]
    public void Permissions_and_tokens_go_with_their_user_and_permissions_with_their_virtual_host()
    {
        _engine.Do(new DeleteUser("ada"));
        _engine.Do(new DeleteVirtualHost(Utf8Text.Of("other")));

        Accounts.Permissions.ShouldBe([new Permission("bob", 0, "a", "b", "ü")]);
        Accounts.TopicPermissions.ShouldBe([new TopicPermission("bob", 0, "events", "a", "ü") { VirtualHostName = "/" }]);
        Accounts.HasTopicPermissions("ada").ShouldBeFalse();
        Accounts.Tokens.Select(token => token.User).ShouldBe(["bob"]);
    }

    [SlowFact]
    public void Expired_tokens_are_removed_only_when_their_space_is_needed()
    {
        // Version 1 has the lower limit of 10,000 tokens.
        var engine = new TestEngine(version: 1);
        engine.Do(new SetUser("ada") { PasswordHash = "hash" });
        engine.Do(new AddToken(new Token("expired", "ada", "", engine.Now + 1_000, "")));
        engine.Do(new AddToken(new Token("expired, too", "ada", "", engine.Now + 1_000, "")));
        engine.Do(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxWorkPerEntry, 10_000_000)));
        engine.Wait(1_001);
        Token[] tokens = [.. Enumerable.Range(0, 9_999).Select(i => new Token($"{i}", "ada", "", engine.Now + 1, ""))];
        foreach (Token[] batch in tokens[..^1].Chunk(100))
        {
            engine.DoTogether([.. batch.Select(token => Request.Encode(new AddToken(token)))]);
        }

        engine.Engine.Accounts.FindToken("expired").ShouldNotBeNull();
        engine.Do(new AddToken(tokens[^1])).Refusal.ShouldBe(Refusal.None);

        (engine.Engine.Accounts.FindToken("expired"), engine.Engine.Accounts.Tokens.Count()).ShouldBe((null, tokens.Length));
    }

    [Fact]
    public void A_refusal_changes_nothing()
    {
        Accounts before = Accounts;

        _engine.Do(new SetUser("")).Refusal.ShouldBe(Refusal.InvalidName);
        _engine.Do(new SetUser("ada", UserCondition.IfNew)).Refusal.ShouldBe(Refusal.UserExists);
        _engine.Do(new SetUser("eve", UserCondition.IfFirstUser)).Refusal.ShouldBe(Refusal.UserExists);
        _engine.Do(new SetUser("eve", UserCondition.IfExists)).Refusal.ShouldBe(Refusal.NoSuchUser);
        _engine.Do(new DeleteUser("eve")).Refusal.ShouldBe(Refusal.NoSuchUser);
        _engine.Do(new SetPermission(new Permission("eve", 0, "", "", ""))).Refusal.ShouldBe(Refusal.NoSuchUser);
        _engine.Do(new SetPermission(new Permission("ada", 2, "", "", ""))).Refusal.ShouldBe(Refusal.NoSuchVirtualHost);
        _engine.Do(new SetTopicPermission(new TopicPermission("eve", 0, "x", "", ""))).Refusal.ShouldBe(Refusal.NoSuchUser);
        _engine.Do(new SetTopicPermission(new TopicPermission("ada", 2, "x", "", "")))
            .Refusal.ShouldBe(Refusal.NoSuchVirtualHost);
        _engine.Do(new AddToken(new Token("t", "eve", "", 0, ""))).Refusal.ShouldBe(Refusal.NoSuchUser);
        _engine.Do(new DeleteToken("t")).Refusal.ShouldBe(Refusal.NoSuchToken);

        Accounts.ShouldBeSameAs(before);
    }

    [Theory]
    [InlineData(1, 10_000)]
    [InlineData(2, 100_000)]
    public void There_is_a_limit_and_existing_users_can_still_change(int version, int limit)
    {
        // A TestEngine writes and restores a snapshot after each entry, which takes minutes for so many users.
        var engine = new QueueEngine { Features = new ClusterFeatures(version) };
        var results = new EngineResults();
        ulong batches = 0;
        engine.Apply(new CommittedEntry(1, 0, BatchWriter.Alone(new OpenRun(1, 0, Nonce: 7))), results);
        uint run = results.Requests[0].RunOpened.Id;
        foreach (int[] numbers in Enumerable.Range(1, limit).Chunk(BatchWriter.MaxRequests))
        {
            Do([.. numbers.Select(number => new SetUser($"user {number}"))]).ShouldBe(Refusal.None);
        }

        Do(new SetUser("one more")).ShouldBe(Refusal.TooManyAccounts);
        Do(new SetUser("user 1") { Role = UserRole.Monitor }).ShouldBe(Refusal.None);

        Refusal Do(params SetUser[] changes)
        {
            var writer = new BatchWriter();
            Array.ForEach(changes, change => writer.TryAdd(Request.Encode(change)).ShouldBeTrue());
            batches++;
            engine.Apply(new CommittedEntry(batches + 1, 0, writer.Complete(run, batches)), results);
            return results.Requests[^1].Refusal;
        }
    }

    [Fact]
    public void The_work_of_a_change_does_not_grow_with_the_accounts_of_other_users()
    {
        _engine.Do(new DeleteUser("ada"));
        long workAmongFew = _engine.Results.Work;
        _engine.Do(new SetUser("bobby"));
        _engine.DoTogether([.. Enumerable.Range(0, 100).Select(
            number => Request.Encode(new AddToken(new Token($"{number}", "bobby", "hash", _engine.Now + 1_000, ""))))]);

        _engine.Do(new DeleteUser("bob"));

        _engine.Results.Work.ShouldBe(workAmongFew);
        Accounts.TokensOf("bob").ShouldBeEmpty();
        Accounts.TokensOf("bobby").Count().ShouldBe(100);
        Accounts.HasTopicPermissions("bob").ShouldBeFalse();
    }
}
