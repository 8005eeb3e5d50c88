namespace RaftMQ.Broker.Security;

internal sealed class Logins(AccessOptions options, KnownAccounts accounts, Passwords passwords, TimeProvider clock)
{
    private const string WrongPassword = "the user or the password is wrong";
    private const string NoCredentials = "the request has no credentials";

    /// <summary>The <see cref="User.PasswordVersion"/> of a password that the first change of the accounts has set.</summary>
    private const long FirstPasswordVersion = 1;

    /// <summary>A client may send its login and its messages, and leave at once. That works unless logins are so slow.</summary>
    private static readonly TimeSpan LongestWaitOfAbsent = TimeSpan.FromSeconds(5);

    private readonly FailedLogins _failures = new(options, clock);
    private readonly SlowLogins _slow = new(clock);

    /// <exception cref="ProblemException">The login is refused, or cannot be verified now.</exception>
    public ValueTask<Login> VerifyAsync(in Credentials shown, CancellationToken cancellation) => shown switch
    {
        { Secret: null, Certificate: { IsNode: true } node } => ValueTask.FromResult(
            new Login(CertificateLogin.NodeName, LoginMethod.NodeCertificate) { ExpiresAt = node.ExpiresAt }),
        { IsEmpty: true } or { User: User.Guest, Secret: User.Guest } => VerifyGuestAsync(shown, cancellation),
        { User: { } user, Secret: { } secret } when !IsToken(secret) => VerifyPasswordAsync(shown, user, secret, cancellation),
        _ => VerifyProofAsync(shown, cancellation),
    };

    private bool IsToken(string secret) =>
        TokenText.IsToken(secret) || (options.OpenId is not null && TokenText.IsJwt(secret));

    /// <inheritdoc cref="AccessPolicy.ReachOf"/>
    private void RequireAllowedHere(string? user, in Credentials shown, bool gotKnownPasswordLater = false)
    {
        Reach reach = options.Policy.ReachOf(user, gotKnownPasswordLater);
        if (reach == Reach.Nowhere)
        {
            throw Refused(user is null ? NoCredentials : "this node has no user guest");
        }

        if (reach == Reach.ThisMachine && !shown.IsFromThisMachine)
        {
            throw Refused(WhyOnlyHere(user ?? User.Guest, shown));
        }
    }

    private string WhyOnlyHere(string user, in Credentials shown)
    {
        if (IPAddress.IsLoopback(shown.Address))
        {
            return $"the user {user} must address this node as localhost or by its IP address, and not through a proxy";
        }

        string refusal = $"the user {user} can log in from this machine only";
        if (options.Policy.LoopbackUsers.Contains(user))
        {
            return $"{refusal} (security.loopbackUsers)";
        }

        return options.Policy.HasBuiltInGuest ? refusal : $"{refusal}; use another user, or set RAFTMQ_SECURITY_GUEST=stored";
    }

    /// <summary>Verifies guest:guest, which also stands for a client without credentials.</summary>
    private async ValueTask<Login> VerifyGuestAsync(Credentials shown, CancellationToken cancellation)
    {
        string? user = shown.IsEmpty ? null : User.Guest;
        RequireAllowedHere(user, shown);

        // A node that has just started may not know yet that the built-in guest was replaced.
        if (!shown.NeedsNoLeader && !(HasBuiltInGuest() ? accounts.WasEverRecent : accounts.IsRecent))
        {
            await accounts.ReadAsync(cancellation);
        }

        if (HasBuiltInGuest())
        {
            return Login.Guest;
        }

        Login login = await VerifyStoredGuestAsync(shown, cancellation);
        RequireAllowedHere(user, shown, gotKnownPasswordLater: login.PasswordVersion != FirstPasswordVersion);
        return login;

        bool HasBuiltInGuest() => options.Policy.HasBuiltInGuest && !accounts.Latest.HasHadGuest;
    }

    private async ValueTask<Login> VerifyStoredGuestAsync(Credentials shown, CancellationToken cancellation)
    {
        if (!shown.IsEmpty)
        {
            return await VerifyPasswordAsync(shown, User.Guest, User.Guest, cancellation);
        }

        // A request without credentials is no guess. It must not count as a failure, which would lock the guest out.
        return accounts.Latest.FindUser(User.Guest) is { } user && await passwords.HasGuestPasswordAsync(user)
            ? new Login(user.Name, LoginMethod.Password) { PasswordVersion = user.PasswordVersion }
            : throw Refused(NoCredentials);
    }

    private async ValueTask<Login> VerifyPasswordAsync(
        Credentials shown, string name, string password, CancellationToken cancellation)
    {
        RequireAllowedHere(name, shown);

        // Truncate the name, because it becomes a key of the failure counts.
        name = name[..Math.Min(name.Length, QueueName.MaxBytes + 1)];
        if (!MayUseLatest(shown))
        {
            _failures.RequireNotBlocked(shown.Address, name);
            await ReadAsync(shown, cancellation);
        }

        await _failures.WaitForOpenGuessesAsync(shown.Address, name, cancellation);
        return _failures.IsSlowed(shown.Address, name)
            ? await CheckSlowlyAsync(shown, name, password, cancellation)
            : await CheckAsync(shown, name, password);
    }

    /// <summary>Checks a password from an address that is at its limit. Known and unknown users wait in the same way.</summary>
    private async Task<Login> CheckSlowlyAsync(Credentials shown, string name, string password, CancellationToken cancellation)
    {
        // A repeated failure is no guess. A generated password cannot be guessed, so the right one passes like a token.
        User? user = accounts.Latest.FindUser(name);
        UInt128 fingerprint = passwords.FingerprintOf(name, user, password);
        if (IsKnownFailure(shown, fingerprint))
        {
            throw Refused(WrongPassword);
        }

        if (GeneratedPassword.IsGenerated(password) && passwords.IsVerified(user, password) == true)
        {
            return await CheckAsync(shown, name, password);
        }

        await _slow.EnterAsync(shown, fingerprint);
        bool needsPause = false;
        try
        {
            await _failures.WaitForOpenGuessesAsync(shown.Address, name, cancellation);
            needsPause = !IsKnownFailure(shown, fingerprint);
            Login login = await CheckAsync(shown, name, password);
            needsPause = false;
            return login;
        }
        finally
        {
            // The refusal waits, too. Otherwise the client's next attempt would always be the newest in the line.
            await Task.Delay(needsPause ? SlowLogins.Pause : TimeSpan.Zero, clock, CancellationToken.None);
            _slow.Leave(shown.Address);
        }
    }

    private async ValueTask<Login> CheckAsync(Credentials shown, string name, string password)
    {
        User? user = accounts.Latest.FindUser(name);
        bool? isRight = passwords.IsVerified(user, password);
        if (isRight != true && IsKnownFailure(shown, passwords.FingerprintOf(name, user, password)))
        {
            throw Refused(WrongPassword);
        }

        if (isRight != true)
        {
            user = await VerifyGuessAsync(shown, name, user, password, isKnownAsWrong: isRight == false);
        }

        _failures.RecordSuccess(shown.Address, name);
        return new Login(name, LoginMethod.Password) { PasswordVersion = user!.PasswordVersion };
    }

    /// <summary>A repeated failure is never blocked, so it must cost neither a hash nor a read from the cluster.</summary>
    private bool IsKnownFailure(Credentials shown, UInt128 fingerprint) =>
        accounts.IsRecent && _failures.HasFailed(shown.Address, fingerprint);

    /// <summary>
    /// Verifies a password that did not match the cache. Known and unknown user names are treated in the same way. The method
    /// continues if the client disconnects, because a wrong password must always be counted: the delay alone has told the client
    /// that the password did not match the cache. But after a long wait, the hash of a client that has left is skipped. Otherwise
    /// a flood would keep the ports full for minutes after its end.
    /// </summary>
    /// <param name="user">The user as this node knew it when it looked into the cache.</param>
    private async Task<User> VerifyGuessAsync(Credentials shown, string name, User? user, string password, bool isKnownAsWrong)
    {
        long began = clock.GetTimestamp();
        while (!_failures.TryBeginGuess(shown.Address, name))
        {
            await _failures.WaitForOpenGuessesAsync(shown.Address, name, CancellationToken.None);
        }

        bool isWrong = isKnownAsWrong;
        try
        {
            // The cache has judged only the password that this node knew before the read.
            User? current = (await ReadAsync(shown, CancellationToken.None)).FindUser(name);
            isWrong &= current?.PasswordHash == user?.PasswordHash;
            user = current;
            isWrong = !await passwords.VerifyAsync(
                user, password, $"{ConnectionGate.NetworkOf(shown.Address)}", HasFailed);
            return isWrong ? throw Refused(WrongPassword) : user!;
        }
        finally
        {
            if (isWrong)
            {
                _failures.RecordFailure(shown.Address, name, passwords.FingerprintOf(name, user, password));
            }

            _failures.EndGuess(shown.Address, name);
        }

        bool HasFailed() => shown.HasLeft && clock.GetElapsedTime(began) > LongestWaitOfAbsent
            ? throw new OperationCanceledException("the client has left")
            : _failures.HasFailed(shown.Address, passwords.FingerprintOf(name, user, password));
    }

    /// <summary>
    /// Verifies a token, a JWT or a certificate. These credentials cannot be guessed, so valid credentials are never blocked.
    /// Invalid credentials from a blocked address are refused without a read from the cluster.
    /// </summary>
    private async ValueTask<Login> VerifyProofAsync(Credentials shown, CancellationToken cancellation)
    {
        OpenIdResult jwt = shown.Secret is { } secret && options.OpenId is { } provider && TokenText.IsJwt(secret)
            ? await provider.VerifyAsync(secret)
            : default;
        Login? named = shown.Secret is null
            ? new Login(shown.Certificate!.Name, LoginMethod.Certificate) { ExpiresAt = shown.Certificate.ExpiresAt }
            : jwt.Login;
        Login? login = FindIn(accounts.Latest);
        if (login is null)
        {
            _failures.RequireNotBlocked(shown.Address, null);
        }

        bool needsRead = login is null ? jwt.Refusal is null && !IsKnownFailure(shown, Fingerprint()) : !MayUseLatest(shown);
        if (needsRead)
        {
            login = FindIn(await ReadAsync(shown, cancellation));
        }

        if (login is null)
        {
            _failures.RecordFailure(shown.Address, null, Fingerprint());
            throw Refused(named is null ? jwt.Refusal ?? "the token is wrong, has expired or was revoked" : WhyRefused(named));
        }

        RequireAllowedHere(login.User, shown);
        return login;

        UInt128 Fingerprint() => passwords.FingerprintOf(null, null, shown.Secret ?? shown.Certificate!.Name);

        Login? FindIn(Accounts known) =>
            (named ?? LoginOfToken(shown.Secret!, known)) is { } found && found.RoleIn(known, clock) is not null ? found : null;
    }

    private string WhyRefused(Login named)
    {
        if (named.ExpiresAt <= clock.GetUtcNow())
        {
            return $"the certificate or JWT of \"{named.Person ?? named.User}\" has expired";
        }

        return accounts.Latest.FindUser(named.User) is { } user && !named.MayStandFor(user)
            ? $"the name in a JWT cannot choose the administrator \"{named.User}\"; map a group to that user with oidc.groups"
            : $"there is no user \"{named.User}\"";
    }

    private static Login? LoginOfToken(string secret, Accounts known) =>
        TokenText.IsToken(secret) && TokenText.Find(secret, known) is { } token
            ? new Login(token.User, LoginMethod.Token)
            {
                TokenId = token.Id,
                PasswordVersion = TokenText.PasswordVersionOf(token, known),
                ExpiresAt = DateTimeOffset.FromUnixTimeMilliseconds(token.ExpiresMs),
            }
            : null;

    private bool MayUseLatest(in Credentials shown) => shown.NeedsNoLeader || accounts.IsRecent;

    private async ValueTask<Accounts> ReadAsync(Credentials shown, CancellationToken cancellation) =>
        shown.NeedsNoLeader && !accounts.CanRead && accounts.Latest.Version > 0 ? accounts.Latest
            : await accounts.ReadAsync(cancellation);

    private static ProblemException Refused(string what) => new(new Problem(Reason.NotAuthenticated, what));
}
