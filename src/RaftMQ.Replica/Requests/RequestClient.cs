namespace RaftMQ.Replica.Requests;

/// <summary>
/// Who sends a request. The requests of one client take effect in the order in which it sent them. A client or a virtual host
/// that causes much work is slowed down, and others overtake it.
/// </summary>
/// <param name="VirtualHost">The id of the virtual host in which the client works.</param>
/// <param name="Connection">Any object that is equal for all requests of one connection. All requests of a virtual host without a
/// connection count as one client.</param>
public readonly record struct RequestClient(uint VirtualHost, object? Connection);
