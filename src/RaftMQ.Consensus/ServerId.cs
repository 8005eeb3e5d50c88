using System.Globalization;

namespace RaftMQ.Consensus;

/// <summary>The id of a node, 1 or more, chosen by the operator. The id stays the same when the node gets a new disk.</summary>
public readonly record struct NodeId(uint Value) : IComparable<NodeId>
{
    public int CompareTo(NodeId other) => Value.CompareTo(other.Value);

    public override string ToString() => Value.ToString(CultureInfo.InvariantCulture);
}

/// <summary>
/// The id of a server: a node id and an incarnation. The incarnation is a random number that a node gets with each new data
/// folder. A configuration names incarnations, and only their votes and acknowledgements count. So a node with a wiped disk
/// cannot contradict the votes and acknowledgements of its previous incarnation.
/// </summary>
/// <param name="Incarnation">The incarnation of the data folder, or 0 if it is not known yet.</param>
public readonly record struct ServerId(NodeId Node, ulong Incarnation)
{
    /// <summary>Returns <c>node/incarnation</c>, with the incarnation in hexadecimal.</summary>
    public override string ToString() => $"{Node}/{Incarnation:x}";
}

/// <summary>The random 128-bit id of a cluster. Zero means that a node is uninitialised.</summary>
public readonly record struct ClusterId(UInt128 Value)
{
    /// <summary>No cluster: the node is uninitialised.</summary>
    public static readonly ClusterId None;

    public bool IsSet => Value != 0;

    /// <summary>Reads the result of <see cref="ToString"/>.</summary>
    /// <exception cref="FormatException">The text is not a cluster id.</exception>
    public static ClusterId Parse(string digits) =>
        new(UInt128.Parse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture));

    /// <summary>Returns 32 hexadecimal digits.</summary>
    public override string ToString() => Value.ToString("x32", CultureInfo.InvariantCulture);
}
