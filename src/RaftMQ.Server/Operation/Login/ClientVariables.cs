namespace RaftMQ.Server.Operation.Login;

/// <summary>The environment variables of the commands that talk to a node.</summary>
internal static class ClientVariables
{
    public const string User = "RAFTMQ_USER";
    public const string Password = "RAFTMQ_PASSWORD";
    public const string Token = "RAFTMQ_TOKEN";
    public const string Authorities = "RAFTMQ_CA";
    public const string Certificate = "RAFTMQ_CERTIFICATE";
    public const string Passphrase = "RAFTMQ_PASSPHRASE";

    /// <summary>A node has a setting with the same variable.</summary>
    public const string AllowInsecure = "RAFTMQ_ALLOW_INSECURE";

    public static IReadOnlyList<string> All { get; } =
        [User, Password, Token, Authorities, Certificate, Passphrase, AllowInsecure];
}
