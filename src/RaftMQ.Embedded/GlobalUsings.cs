global using System.Collections.Concurrent;
global using RaftMQ.Consensus;
global using RaftMQ.Queues;
global using RaftMQ.Server.Hosting;
global using RaftMQ.Server.Ports;
global using RaftMQ.Server.Processes;
global using RaftMQ.Storage.Files;
