using RaftMQ.Cli;
using RaftMQ.Server.Hosting;

OwnerOnly.Apply();
SupervisedProcess.IgnoreTerminalIfSupervised(args);

// Otherwise the runtime writes the exception, and a process whose output nobody reads never ends.
AppDomain.CurrentDomain.UnhandledException += (_, damage) => Environment.Exit(CommandLine.Report(damage.ExceptionObject).Value);

int exitCode = await CommandLine.RunAsync(args);

// Not `return`: a thread that hangs on a failed disk must not keep the process alive.
Environment.Exit(exitCode);
