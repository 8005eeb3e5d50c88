using System.Diagnostics.CodeAnalysis;

namespace RaftMQ.Contracts;

/// <summary>An example of a correct request body. Error messages and the OpenAPI document show it.</summary>
[AttributeUsage(AttributeTargets.Class, Inherited = false)]
public sealed class ExampleAttribute(string json) : Attribute
{
    /// <summary>The body as JSON.</summary>
    public string Json => json;
}

/// <summary>Marks a field that a request may set to null. Other optional fields must be left out instead.</summary>
[AttributeUsage(AttributeTargets.Property)]
public sealed class AcceptsNullAttribute : Attribute;

/// <summary>The maximum size of a text, in bytes of UTF-8.</summary>
[AttributeUsage(AttributeTargets.Property | AttributeTargets.Parameter)]
[method: UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "The base class needs no reflection for a string.")]
public sealed class MaxBytesAttribute(int bytes) : MaxLengthAttribute(bytes);

/// <summary>The minimum and the maximum number of elements in a list.</summary>
[AttributeUsage(AttributeTargets.Property)]
[method: UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "The base class needs no reflection for a list.")]
public sealed class ListLengthAttribute(int min, int max) : LengthAttribute(min, max);

/// <summary>Bounds that several requests share. A test compares them with the bounds of the queue engine.</summary>
public static class FieldBounds
{
    /// <summary>The maximum delay, time to live and visibility timeout: ten years.</summary>
    public const long MaxDelayMs = 315_360_000_000;

    /// <summary>AMQP's limit for short strings, in bytes of UTF-8.</summary>
    public const int MaxTextBytes = 255;

    /// <summary>The maximum number of messages, receipts or operations in one list.</summary>
    public const int MaxListLength = 1_000;

    /// <summary>The highest priority of a policy.</summary>
    public const int MaxPolicyPriority = 1_000_000;
}
