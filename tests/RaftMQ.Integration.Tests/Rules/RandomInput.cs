using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using CsCheck;

namespace RaftMQ.Integration.Tests.Rules;

/// <summary>The input of a rule. A failed rule prints its input as JSON.</summary>
internal abstract record RandomInput
{
    private static readonly JsonSerializerOptions Readable = new()
    {
        Converters = { new JsonStringEnumConverter() },
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    /// <summary>Generates the subsets of some items. The items keep their order.</summary>
    public static Gen<T[]> SomeOf<T>(params T[] items) =>
        Gen.Bool.Array[items.Length].Select(isChosen => items.Where((_, place) => isChosen[place]).ToArray());

    /// <summary>Generates true in one of so many cases.</summary>
    public static Gen<bool> OneIn(int cases) => Gen.Int[1, cases].Select(number => number == cases);

    public sealed override string ToString() => JsonSerializer.Serialize(this, GetType(), Readable);
}
