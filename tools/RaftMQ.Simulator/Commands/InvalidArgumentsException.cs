namespace RaftMQ.Simulator.Commands;

/// <summary>The command line is not valid. The program prints one line on standard error and exits with code 2.</summary>
/// <param name="message">What is wrong and what to write instead, without the name of the program.</param>
internal sealed class InvalidArgumentsException(string message) : Exception(message);
