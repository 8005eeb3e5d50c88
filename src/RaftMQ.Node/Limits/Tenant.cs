namespace RaftMQ.Node.Limits;

/// <summary>
/// Who gets one share of the <see cref="ByteBudget"/>. A connection that has opened a virtual host belongs to that virtual host.
/// An HTTP connection can reach many virtual hosts, so it belongs to its user. The default value stands for all clients that
/// have not logged in.
/// </summary>
public readonly record struct Tenant(uint? VirtualHost = null, string? User = null);
