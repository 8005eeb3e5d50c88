using System.Net.Sockets;
using RaftMQ.Integration.Tests.Mqtt.Wire;

namespace RaftMQ.Integration.Tests.Mqtt;

/// <summary>An MQTT client that sends and expects exact bytes, in the notation of <see cref="Packets"/>.</summary>
internal sealed class Device : IDisposable
{
    /// <summary>The properties of a CONNECT whose session stays for 100 s.</summary>
    public const string Lasting = "11 00000064";

    /// <summary>The property of a CONNECT whose acknowledgements have no reason strings.</summary>
    public const string NoReasons = "17 00";

    private readonly TcpClient _socket = new() { NoDelay = true };

    /// <summary>Opens the socket, and sends nothing.</summary>
    public static async Task<Device> OpenAsync(TestCluster cluster, int node = 1)
    {
        var device = new Device();
        await device._socket.ConnectAsync("127.0.0.1", cluster.Embedded.Nodes[node - 1].MqttUri.Port);
        return device;
    }

    /// <summary>Connects with MQTT 5, and expects that the node accepts the client.</summary>
    /// <param name="flags">The connect flags: 02 is a clean start, 04 a will, and C0 a user with a password.</param>
    /// <param name="rest">The payload after the client id.</param>
    /// <param name="resumes">The expected flag Session Present.</param>
    public static async Task<Device> ConnectAsync(
        TestCluster cluster, string id, string properties = "", string flags = "00", string rest = "", bool resumes = false,
        int node = 1)
    {
        Device device = await OpenAsync(cluster, node);
        await device.SendAsync(Connect(id, properties, flags, rest));

        // The length has two bytes if its first one has the highest bit.
        (await device.ReadAsync()).ShouldNotBeNull().ShouldMatch($"^20([0-7].|[89A-F]...){(resumes ? "01" : "00")}00");
        return device;
    }

    /// <inheritdoc cref="ConnectAsync" path="/param"/>
    public static string Connect(string id, string properties = "", string flags = "00", string rest = "") =>
        $"10 [ 'MQTT' 05 {flags} 0000 [ {properties} ] '{id}' {rest} ]";

    /// <summary>One packet, or one part of a packet, for each number from 1 on.</summary>
    public static string[] Many(int count, Func<int, string> notationOf) => [.. Enumerable.Range(1, count).Select(notationOf)];

    public Task SendAsync(string[] packets) => SendAsync(string.Join(' ', packets));

    public Task SendAsync(string packets) => SendAsync(Packets.Bytes(packets));

    public async Task SendAsync(byte[] bytes) => await _socket.GetStream().WriteAsync(bytes);

    public async Task ExpectAsync(params string[] packets)
    {
        foreach (string packet in packets)
        {
            (await ReadAsync()).ShouldBe(Convert.ToHexString(Packets.Bytes(packet)));
        }
    }

    /// <summary>Expects that the node has sent nothing more, and still serves the client.</summary>
    /// <param name="unusedTopic">A topic that the client may read.</param>
    public async Task ExpectNothingAsync(string unusedTopic = "nothing")
    {
        // The reply needs a commit, so it follows the deliveries of all earlier entries.
        await SendAsync($"82 [ 7FFF 00 '{unusedTopic}' 00 ]");
        await ExpectAsync("90 [ 7FFF 00 00 ]");
    }

    /// <summary>Expects a DISCONNECT or a CONNACK with this code, and then the end of the stream.</summary>
    public async Task ExpectCloseAsync(string code)
    {
        (await ReadAsync()).ShouldNotBeNull().ShouldMatch($"^(E0|20)([89A-F].)?..(00)?{code}");
        (await ReadAsync()).ShouldBeNull();
    }

    /// <param name="options">The byte of options, whose lowest two bits are the QoS.</param>
    public async Task SubscribeAsync(string filter, byte options)
    {
        await SendAsync($"82 [ 0001 00 '{filter}' {options:X2} ]");
        await ExpectAsync($"90 [ 0001 00 {options & 3:X2} ]");
    }

    /// <summary>Publishes with QoS 1, and waits for the PUBACK.</summary>
    public async Task PublishAsync(string topic, string payload, bool retain = false, string properties = "")
    {
        await SendAsync($"{(retain ? 33 : 32)} [ '{topic}' 0001 [ {properties} ] {payload} ]");
        await ExpectAsync("40 [ 0001 ]");
    }

    /// <summary>Sends DISCONNECT, and waits until the node has ended the session.</summary>
    public async Task DisconnectAsync(string body = "")
    {
        await SendAsync($"E0 [ {body} ]");
        while (await ReadAsync() is not null)
        {
        }
    }

    /// <returns>The next packet in hexadecimal digits; null at the end of the stream.</returns>
    public async Task<string?> ReadAsync()
    {
        using var timeout = new CancellationTokenSource(TestCluster.Patience);
        try
        {
            List<byte> packet = [.. await ReadAsync(2, timeout.Token)];
            while (packet[^1] >= 0x80)
            {
                packet.AddRange(await ReadAsync(1, timeout.Token));
            }

            int length = packet.Skip(1).Select((each, place) => (each & 0x7F) << (7 * place)).Sum();
            return Convert.ToHexString([.. packet, .. await ReadAsync(length, timeout.Token)]);
        }
        catch (IOException)
        {
            return null;
        }
    }

    /// <param name="resets">Whether the node gets a TCP reset, as from a client that has not read all its input.</param>
    public void Close(bool resets)
    {
        if (resets)
        {
            _socket.Client.Close(timeout: 0);
        }

        Dispose();
    }

    public void Dispose() => _socket.Dispose();

    private async Task<byte[]> ReadAsync(int count, CancellationToken timeout)
    {
        byte[] bytes = new byte[count];
        await _socket.GetStream().ReadExactlyAsync(bytes, timeout);
        return bytes;
    }
}
