namespace RaftMQ.Replica.Requests;

/// <summary>
/// The client that sends a request. The requests of one client take effect in the order in which it sent them. A client or a
/// virtual host that causes much work is slowed down, and other clients overtake it.
/// </summary>
/// <param name="Connection">
/// Any object that is equal for all requests of one connection. Within a virtual host, all requests that have no connection count
/// as one client.
/// </param>
public readonly record struct RequestClient(uint VirtualHost, object? Connection);
