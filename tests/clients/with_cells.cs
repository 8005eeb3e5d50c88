// For with_cells.py: publishes one message to the address in the argument. scripts/client-tests adds the package.
using RabbitMQ.Client;

await using IConnection connection = await new ConnectionFactory { Uri = new(args[0]) }.CreateConnectionAsync();
await using IChannel channel = await connection.CreateChannelAsync(new CreateChannelOptions(true, true));
await channel.BasicPublishAsync("", "jobs", "dotnet"u8.ToArray());
