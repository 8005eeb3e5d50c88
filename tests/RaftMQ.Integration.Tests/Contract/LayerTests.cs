using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;
using RaftMQ.Queues.Apply;

namespace RaftMQ.Integration.Tests.Contract;

/// <summary>
/// A protocol calls a method of <c>BrokerSession</c>, which checks the permission. The operations stand in the folders of their
/// features, so no list of banned namespaces can name them.
/// </summary>
public sealed class LayerTests
{
    [Theory]
    [InlineData("Amqp")]
    [InlineData("Amqp10")]
    [InlineData("Connections")]
    [InlineData("Http")]
    [InlineData("Mqtt")]
    public void A_protocol_names_no_operation_of_the_engine(string project) => OperationsNamedBy(project).ShouldBeEmpty();

    [Fact]
    public void The_broker_names_them() => OperationsNamedBy("Broker").ShouldContain("RaftMQ.Queues.Publishes.Publish");

    private static string[] OperationsNamedBy(string project)
    {
        using var file = new PEReader(File.OpenRead(Path.Combine(AppContext.BaseDirectory, $"RaftMQ.{project}.dll")));
        MetadataReader metadata = file.GetMetadataReader();
        IEnumerable<string> named = metadata.TypeReferences.Select(metadata.GetTypeReference)
            .Select(type => $"{metadata.GetString(type.Namespace)}.{metadata.GetString(type.Name)}");
        IEnumerable<string> operations = typeof(IOperation).Assembly.GetTypes()
            .Where(type => type.IsAssignableTo(typeof(IOperation)) || type == typeof(OperationKind))
            .Select(type => type.FullName!);
        return [.. named.Intersect(operations)];
    }
}
