using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;

namespace RaftMQ.Node.Limits;

/// <summary>
/// Counts the connections of a port: all together, by remote address, by user, and those in their handshake with the bytes
/// that they have sent. A limit that is not set does not apply. Thread-safe.
/// </summary>
public sealed class ConnectionGate
{
    /// <summary>
    /// The bytes that each handshake may send without <see cref="MaxHandshakeBytes"/>: enough for TLS with a client certificate,
    /// a WebSocket upgrade and a login. They belong to the fixed cost of the connection.
    /// </summary>
    public const int SmallHandshakeBytes = 8 * 1024;

    /// <summary>The handshakes of one protocol may use a quarter of <see cref="ByteBudget.GuaranteedBytes"/>.</summary>
    public const int HandshakeDivisor = 4;

    public const string WhyEvicted = "too many clients have not logged in yet, or they have sent too many bytes";

    private const int IPv6NetworkBytes = 8;

    /// <summary>Only the oldest handshakes are compared. A flood is among them.</summary>
    private const int EvictionCandidates = 64;

    private readonly Lock _gate = new();
    private readonly Dictionary<IPAddress, int> _ofAddresses = [];
    private readonly Dictionary<string, int> _ofUsers = [];
    private readonly LinkedList<Handshake> _handshakes = [];
    private readonly Dictionary<IPAddress, int> _handshakesOfAddresses = [];
    private int _count;
    private int _countOfUsers;
    private long _handshakeBytes;

    /// <summary>Returns the current limit of connections.</summary>
    public Func<int> MaxConnections { get; init; } = () => int.MaxValue;

    /// <summary>The limit for one <see cref="NetworkOf">network</see>. Loopback addresses are exempt.</summary>
    public int MaxPerAddress { get; init; } = int.MaxValue;

    /// <summary>Returns the current limit of <see cref="BeginHandshake"/>.</summary>
    public Func<int> MaxHandshakes { get; init; } = () => int.MaxValue;

    /// <summary>The limit for what all handshakes together have sent beyond <see cref="SmallHandshakeBytes"/>.</summary>
    public long MaxHandshakeBytes { get; init; } = long.MaxValue;

    public int Count => Volatile.Read(ref _count);

    /// <summary>The current use of <see cref="MaxHandshakes"/> and of <see cref="MaxHandshakeBytes"/>.</summary>
    public (int Count, long Bytes) Handshakes => (_handshakes.Count, Volatile.Read(ref _handshakeBytes));

    /// <summary>The connections of the network that has the most.</summary>
    public int OfLargestAddress
    {
        get
        {
            lock (_gate)
            {
                return _ofAddresses.Values.DefaultIfEmpty().Max();
            }
        }
    }

    /// <summary>The connections of the user who has the most, and the share of that user.</summary>
    public (int Count, long Share) OfLargestUser
    {
        get
        {
            lock (_gate)
            {
                int own = _ofUsers.Values.DefaultIfEmpty().Max();
                return (own, SharedLimit.ShareOf(MaxConnections(), _countOfUsers - own));
            }
        }
    }

    /// <summary>
    /// Returns the address under which a client is counted: an IPv4 address unchanged, or the first 64 bits of an IPv6 address.
    /// One machine can use any address of an IPv6 /64 network.
    /// </summary>
    public static IPAddress NetworkOf(IPAddress address)
    {
        if (address.AddressFamily == AddressFamily.InterNetwork)
        {
            return address;
        }

        if (address.IsIPv4MappedToIPv6)
        {
            return address.MapToIPv4();
        }

        byte[] bytes = address.GetAddressBytes();
        bytes.AsSpan(IPv6NetworkBytes).Clear();
        return new IPAddress(bytes);
    }

    /// <summary>
    /// Counts a connection until its ticket is disposed. Returns null if the port or the address is full. A full port still
    /// admits a connection whose <see cref="BeginHandshake"/> will evict another one.
    /// </summary>
    public Ticket? TryEnter(EndPoint? remote)
    {
        // Check for loopback on the address itself, too: the /64 network of ::1 is not a loopback address.
        IPAddress? network = remote is IPEndPoint { Address: var address } && !IPAddress.IsLoopback(address)
            && NetworkOf(address) is var counted && !IPAddress.IsLoopback(counted) ? counted : null;
        lock (_gate)
        {
            if ((_count >= MaxConnections() && _handshakes.Count < MaxHandshakes())
                || (network is not null && _ofAddresses.GetValueOrDefault(network) >= MaxPerAddress))
            {
                return null;
            }

            _count++;
            Add(_ofAddresses, network, 1);
            return new Ticket(this, network);
        }
    }

    /// <summary>
    /// Counts a connection that has not completed its first step (its first bytes, a handshake or a login), until the result is
    /// disposed. At the limit, the network with the most such connections loses its oldest one. So silent connections cannot keep
    /// real clients out, however fast they are opened. Within that network, a connection that waits for this node goes last.
    /// Such connections may exceed the limit by half, so that a fleet that reconnects at once is not evicted.
    /// </summary>
    /// <param name="evict">Closes the connection.</param>
    public Handshake BeginHandshake(EndPoint? remote, Action evict)
    {
        IPAddress network = remote is IPEndPoint { Address: var address } ? NetworkOf(address) : IPAddress.None;
        var added = new Handshake(this, network, evict);
        Handshake? evicted = null;
        lock (_gate)
        {
            int limit = MaxHandshakes();
            if (_handshakes.Count >= limit)
            {
                evicted = _handshakes.Take(EvictionCandidates)
                    .MaxBy(handshake => (_handshakesOfAddresses[handshake.Network], !handshake.WaitsForNode()));
                bool isSpared = evicted?.WaitsForNode() == true && _handshakes.Count - limit < limit / 2;
                evicted = isSpared ? null : evicted;
                evicted?.Dispose();
            }

            added.Entry = _handshakes.AddLast(added);
            Add(_handshakesOfAddresses, network, 1);
        }

        evicted?.Evict();
        return added;
    }

    /// <summary>
    /// Beyond <see cref="MaxHandshakeBytes"/>, evicts the handshake with the largest product of size and age. An attacker must
    /// keep its bytes, so it becomes old. An honest client sends its handshake in one go, and does not age while it waits for its
    /// login. Making a connection wait would free nothing, because its bytes would stay in the buffers of its socket.
    /// </summary>
    private void Charge(Handshake handshake, long bytes)
    {
        List<Handshake> evicted = [];
        lock (_gate)
        {
            if (handshake.HasEnded)
            {
                return;
            }

            _handshakeBytes += bytes - handshake.ChargedBytes;
            handshake.ChargedBytes = bytes;
            while (_handshakeBytes > MaxHandshakeBytes)
            {
                // The age is the place among the large handshakes, so that a flood of empty connections ages nobody.
                IEnumerable<(int Younger, Handshake Item)> large =
                    _handshakes.Reverse().Where(each => each.ChargedBytes > 0).Index();
                evicted.Add(large.MaxBy(each => each.Item.ChargedBytes * (each.Item.WaitsForNode() ? 1 : 2 + each.Younger)).Item);
                evicted[^1].Dispose();
            }
        }

        evicted.ForEach(each => each.Evict());
    }

    private static void Add<TKey>(Dictionary<TKey, int> counts, TKey? key, int amount)
        where TKey : class
    {
        if (key is not null && (counts[key] = counts.GetValueOrDefault(key) + amount) == 0)
        {
            counts.Remove(key);
        }
    }

    /// <summary>A connection that has entered. Dispose the ticket once.</summary>
    public sealed class Ticket(ConnectionGate owner, IPAddress? network) : IDisposable
    {
        private string? _user;

        /// <summary>
        /// Counts the connection for the first user who logs in on it, so that one user cannot occupy the port.
        /// </summary>
        /// <param name="own">The number of the user's other connections, if the result is false.</param>
        /// <returns>False if the user has its share of <see cref="MaxConnections"/>.</returns>
        public bool TryAssign(string user, out int own)
        {
            own = 0;
            if (_user is not null)
            {
                return true;
            }

            lock (owner._gate)
            {
                own = owner._ofUsers.GetValueOrDefault(user);
                if (own > 0 && own >= SharedLimit.ShareOf(owner.MaxConnections(), owner._countOfUsers - own))
                {
                    return false;
                }

                owner._countOfUsers++;
                Add(owner._ofUsers, _user = user, 1);
                return true;
            }
        }

        public void Dispose()
        {
            lock (owner._gate)
            {
                owner._count--;
                owner._countOfUsers -= _user is null ? 0 : 1;
                Add(owner._ofUsers, _user, -1);
                Add(owner._ofAddresses, network, -1);
            }
        }
    }

    /// <summary>A connection in its handshake. Disposing is idempotent.</summary>
    public sealed class Handshake(ConnectionGate owner, IPAddress network, Action evict) : IDisposable
    {
        private long _consumedBytes;

        /// <summary>Whether the client has done its part, and waits for a response. It must not block.</summary>
        public Func<bool> WaitsForNode { get; set; } = () => false;

        /// <summary>
        /// Whether the input counts. HTTP turns this off during a request without a login, which pays for itself. That also
        /// frees the bytes so far.
        /// </summary>
        public bool CountsBytes
        {
            get;
            set
            {
                field = value;
                _consumedBytes = 0;
                if (ChargedBytes > 0)
                {
                    owner.Charge(this, 0);
                }
            }
        } = true;

        internal bool HasEnded => Entry?.List is null;

        /// <summary>The received bytes beyond <see cref="SmallHandshakeBytes"/>.</summary>
        internal long ChargedBytes { get; set; }

        internal IPAddress Network => network;

        internal Action Evict => evict;

        internal LinkedListNode<Handshake>? Entry { get; set; }

        /// <summary>Returns the socket with an input that counts for <see cref="MaxHandshakeBytes"/>. Put it below TLS.</summary>
        public IDuplexPipe Meter(IDuplexPipe socket) => new HandshakeReader(socket, this);

        public void Dispose()
        {
            if (HasEnded)
            {
                return;
            }

            lock (owner._gate)
            {
                if (Entry!.List is { } handshakes)
                {
                    handshakes.Remove(Entry);
                    Add(owner._handshakesOfAddresses, network, -1);
                    owner._handshakeBytes -= ChargedBytes;
                    ChargedBytes = 0;
                    Invariant.Require(handshakes.Count > 0 || owner._handshakeBytes == 0, "only handshakes hold their bytes");
                }
            }
        }

        /// <param name="keptBytes">The bytes that the reader has looked at, but has left in the buffer.</param>
        internal void OnRead(long consumedBytes, long keptBytes)
        {
            _consumedBytes += CountsBytes ? consumedBytes : 0;
            if (CountsBytes && _consumedBytes + keptBytes - SmallHandshakeBytes is > 0 and var beyond)
            {
                owner.Charge(this, beyond);
            }
        }
    }
}
