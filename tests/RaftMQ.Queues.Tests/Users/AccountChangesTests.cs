using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Snapshots;
using RaftMQ.Queues.Users;
using RaftMQ.Queues.VirtualHosts;

namespace RaftMQ.Queues.Tests.Users;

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

    [Theory]
    [InlineData(AdminGuard.None, false, Refusal.None)]
    [InlineData(AdminGuard.Stored, false, Refusal.LastAdmin)]
    [InlineData(AdminGuard.StoredOrGuest, false, Refusal.None)]
    [InlineData(AdminGuard.StoredOrGuest, true, Refusal.LastAdmin)]
    public void A_guard_keeps_the_last_administrator(AdminGuard guard, bool hasHadGuest, Refusal expected)
    {
        _engine.Do(new SetUser(hasHadGuest ? User.Guest : "eve"));
        _engine.Do(new SetUser("ada") { Role = UserRole.Admin });
        _engine.Do(new SetUser("bob") { Role = UserRole.Admin });
        _engine.Do(new SetUser("bob") { Role = UserRole.Operator, Guard = guard }).Refusal.ShouldBe(Refusal.None);

        _engine.Do(new SetUser("ada") { Role = UserRole.Operator, Guard = guard }).Refusal.ShouldBe(expected);
        _engine.Do(new DeleteUser("ada") { Guard = guard }).Refusal.ShouldBe(expected);
        _engine.Do(new DeleteUser("bob") { Guard = guard }).Refusal.ShouldBe(Refusal.None);
    }

    [Theory]
    [InlineData(AdminGuard.Stored, Refusal.None)]
    [InlineData(AdminGuard.StoredExceptGuest, Refusal.LastAdmin)]
    public void A_guest_that_cannot_log_in_is_no_administrator(AdminGuard guard, Refusal expected)
    {
        _engine.Do(new SetUser(User.Guest) { Role = UserRole.Admin });
        _engine.Do(new SetUser("ada") { Role = UserRole.Admin });

        _engine.Do(new DeleteUser("ada") { Guard = guard }).Refusal.ShouldBe(expected);
    }

    [Fact]
    public void A_snapshot_remembers_that_an_administrator_has_had_a_password()
    {
        _engine.Do(new SetUser("boss") { Role = UserRole.Admin, PasswordHash = "hash" });
        Accounts.HasLostAdminPassword.ShouldBeFalse();
        Accounts.Admins.ToList().ForEach(name => _engine.Do(new DeleteUser(name)));
        EngineSnapshot snapshot = _engine.Engine.Capture();
        ReadOnlyMemory<byte>[] chunks = [.. snapshot.Encode(16).Select(chunk => (ReadOnlyMemory<byte>)chunk.ToArray())];

        Accounts restored = QueueEngine.Restore(chunks, snapshot.StateHash, snapshot.Features).Accounts;

        (restored.HasLostAdminPassword, restored.HasHadGuest).ShouldBe((true, false));
    }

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

    [Fact, Slow]
    public void Expired_tokens_are_removed_only_when_their_space_is_needed()
    {
        var engine = new LargeEngine();
        engine.Do(new SetUser("ada") { PasswordHash = "hash" });
        engine.Do(new AddToken(new Token("expired", "ada", "", 1_000, "")), new AddToken(new Token("too", "ada", "", 1_000, "")));
        engine.NowMs = 1_001;
        AddToken[] tokens =
            [.. Enumerable.Range(1, Accounts.MaxOfEach - 1).Select(i => new AddToken(new Token($"{i}", "ada", "", 1_002, "")))];
        engine.Do(tokens[..^1]).ShouldBe(Refusal.None);

        engine.Accounts.FindToken("expired").ShouldNotBeNull();
        engine.Do(tokens[^1]).ShouldBe(Refusal.None);

        (engine.Accounts.FindToken("expired"), engine.Accounts.Tokens.Count()).ShouldBe((null, tokens.Length));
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

    [Fact, Slow]
    public void There_is_a_limit_and_existing_users_can_still_change()
    {
        var engine = new LargeEngine();
        engine.Do([.. Enumerable.Range(1, 100_000).Select(number => new SetUser($"user {number}"))]).ShouldBe(Refusal.None);

        engine.Do(new SetUser("one more")).ShouldBe(Refusal.TooManyAccounts);
        engine.Do(new SetUser("user 1") { Role = UserRole.Monitor }).ShouldBe(Refusal.None);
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

    /// <summary>A <see cref="TestEngine"/> restores a snapshot after each entry, which would take minutes here.</summary>
    private sealed class LargeEngine
    {
        private readonly QueueEngine _engine = new();
        private readonly EngineResults _results = new();
        private readonly uint _run;
        private ulong _batches;

        public LargeEngine()
        {
            _engine.Apply(new CommittedEntry(1, 0, BatchWriter.Alone(new OpenRun(1, 0, Nonce: 7))), _results);
            _run = _results.Requests[0].RunOpened.Id;
        }

        public long NowMs { get; set; }

        public Accounts Accounts => _engine.Accounts;

        /// <summary>Returns the result of the last change.</summary>
        public Refusal Do<T>(params T[] changes)
            where T : IOperation
        {
            foreach (T[] batch in changes.Chunk(BatchWriter.MaxRequests))
            {
                var writer = new BatchWriter();
                Array.ForEach(batch, change => writer.TryAdd(Request.Encode(change)).ShouldBeTrue());
                _batches++;
                _engine.Apply(new CommittedEntry(_batches + 1, NowMs, writer.Complete(_run, _batches)), _results);
            }

            return _results.Requests[^1].Refusal;
        }
    }
}
