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
