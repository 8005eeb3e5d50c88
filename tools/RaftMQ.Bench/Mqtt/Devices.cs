using System.Globalization;
using System.Net;
using System.Text;
using RaftMQ.Bench.Clusters;
using RaftMQ.Broker.Security;

namespace RaftMQ.Bench.Mqtt;

/// <summary>Scenarios with many sessions. Each scenario prints its figures, and returns whether all checks passed.</summary>
internal static class Devices
{
    /// <summary>A node keeps these files for itself and its metrics port.</summary>
    private const int ReservedFiles = 448 + 128;

    /// <summary>MQTT gets 7/8 of the other files, and one virtual host 9/10 of those.</summary>
    private const double ShareOfFiles = 0.875 * 0.9;
    private const double ReconnectTimeoutSeconds = 120;
    private const double WillTimeoutSeconds = 60;
    private const double RepeatedWillSeconds = 2;

    public static bool Idle(RaftMqCluster cluster, int count, double warmUpSeconds, double seconds)
    {
        int openFiles = OpenFileLimit();
        int online = Math.Min(count, (int)((openFiles - ReservedFiles) * ShareOfFiles));
        if (online < count)
        {
            Console.WriteLine(
                $"idle: THE LIMIT OF {openFiles:N0} OPEN FILES ALLOWS ONLY {online:N0} OF {count:N0} CONNECTIONS. The other "
                + "sessions are created, but stay offline. "
                + $"Raise `ulimit -Hn` to {Math.Ceiling(count / ShareOfFiles) + ReservedFiles:N0}.");
        }

        long emptyBytes = new NodeMeter(cluster, 0).Finish(null).ResidentBytes;
        MqttClient[] devices = [.. Enumerable.Range(0, count).Select(index => Device(index))];
        foreach (MqttClient[] offline in devices[online..].Chunk(online))
        {
            using var visitors = new Fleet(cluster.MqttAddressOf(0));
            visitors.Connect(offline);
        }

        using var fleet = new Fleet(cluster.MqttAddressOf(0));
        fleet.TryConnect(devices[..online]);
        Console.WriteLine(
            $"idle: {fleet.Ready:N0} of {online:N0} connections accepted in {fleet.Seconds:F1} s, with {fleet.Refusals:N0} "
            + $"refusals; {count - online:N0} more sessions are offline");

        var meter = new NodeMeter(cluster, 0);
        fleet.Run(warmUpSeconds);
        double before = meter.ProcessorSeconds;
        fleet.Run(seconds);
        double cores = (meter.ProcessorSeconds - before) / seconds;
        Console.WriteLine(
            $"idle: {meter.Finish(null).ResidentBytes >> 20:N0} MiB resident ({emptyBytes >> 20:N0} MiB without sessions), "
            + $"{cores * 100:F1} % of a core over {seconds} s, {fleet.Disconnects:N0} connections lost");
        return fleet.Ready == online && fleet.Disconnects == 0;
    }

    public static bool Reconnect(RaftMqCluster cluster, int count, bool killsLeader, bool hasOwnPasswords)
    {
        MqttClient[] devices =
        [
            .. Enumerable.Range(0, count)
                .Select(index => Device(index, hasWill: true, hasOwnPasswords ? GeneratedPassword.Create() : null)),
        ];
        AddUsersAsync(cluster.HttpAddressOf(0), devices.Where(device => device.Password is not null)).GetAwaiter().GetResult();
        int victim = (cluster.WaitUntilCaughtUp("") + (killsLeader ? 0 : 1)) % cluster.AllNodes.Count;
        IPEndPoint[] survivors = [.. cluster.AllNodes.Where(node => node != victim).Select(cluster.MqttAddressOf)];

        int[] wills = new int[count];
        using var fleet = new Fleet(survivors[0]);
        void CountWill(ReadOnlySpan<byte> payload) => wills[int.Parse(payload, CultureInfo.InvariantCulture)]++;
        fleet.Connect([new MqttClient("watcher") { Filter = "wills/+", Delivered = CountWill }]);
        fleet.Brokers = [cluster.MqttAddressOf(victim)];
        fleet.Connect(devices);

        string role = cluster.WaitUntilCaughtUp("") == victim ? "the leader" : "a follower";
        (double killed, int refusals, int disconnects) = (fleet.Seconds, fleet.Refusals, fleet.Disconnects);
        fleet.Brokers = survivors;
        cluster.Kill(victim);
        bool areBack = fleet.RunUntil(
            () => fleet.Disconnects - disconnects >= count && fleet.Ready == count + 1, ReconnectTimeoutSeconds);
        int present = devices.Count(device => device.IsReady && device.IsSessionPresent);
        Console.WriteLine(
            $"reconnect: {devices.Count(device => device.IsReady):N0} of {count:N0} devices are back "
            + $"{fleet.Seconds - killed:F1} s after the kill of {role}; "
            + $"{fleet.Refusals - refusals:N0} refusals, {present:N0} sessions present");

        fleet.RunUntil(() => !wills.AsSpan().Contains(0), WillTimeoutSeconds);
        double willSeconds = fleet.Seconds - killed;
        fleet.Run(RepeatedWillSeconds);
        cluster.RequireRunningNodes();
        Console.WriteLine(
            $"reconnect: {wills.Count(times => times == 1):N0} wills arrived once, {wills.Count(times => times > 1):N0} more "
            + $"often, and {wills.Count(times => times == 0):N0} not at all, within {willSeconds:F1} s");
        return areBack && present == count && wills.All(times => times == 1);
    }

    /// <summary>Creates the sessions of devices that are offline. Each subscribes to <c>commands/INDEX</c>.</summary>
    public static void CreateSessions(RaftMqCluster cluster, int count)
    {
        using var fleet = new Fleet(cluster.MqttAddressOf(0));
        fleet.Connect(Enumerable.Range(0, count).Select(index => Device(index)));
    }

    private static MqttClient Device(int index, bool hasWill = false, string? password = null) => new($"device-{index}")
    {
        Filter = $"commands/{index}",
        Will = hasWill ? ($"wills/{index}", $"{index}") : null,
        Password = password,
    };

    private static async Task AddUsersAsync(Uri node, IEnumerable<MqttClient> devices)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        async Task PutAsync(string path, string json)
        {
            using var body = new StringContent(json, Encoding.UTF8, "application/json");
            using HttpResponseMessage response = await http.PutAsync(new Uri(node, path), body);
            if (!response.IsSuccessStatusCode)
            {
                throw new BenchFailedException($"PUT {path} has failed: {await response.Content.ReadAsStringAsync()}");
            }
        }

        await Parallel.ForEachAsync(devices, new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (device, _) =>
        {
            await PutAsync($"/v1/users/{device.Id}", $$"""{"password": "{{device.Password}}"}""");
            await PutAsync($"/v1/users/{device.Id}/permissions/%2F", """{"configure": ".*", "write": ".*", "read": ".*"}""");
        });
    }

    /// <summary>The nodes inherit the limit of this process.</summary>
    private static int OpenFileLimit()
    {
        string line = File.ReadLines("/proc/self/limits")
            .First(line => line.StartsWith("Max open files", StringComparison.Ordinal));
        return int.Parse(line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[^2], CultureInfo.InvariantCulture);
    }
}
