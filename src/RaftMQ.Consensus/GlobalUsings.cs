global using RaftMQ.Consensus.Messages;
