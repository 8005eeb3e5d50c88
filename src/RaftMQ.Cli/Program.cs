// The test broker writes no file, and its command must keep the umask of the user.
if (args is not [TestCommand.Name, ..])
{
    OwnerOnly.Apply();
}

SupervisedProcess.IgnoreTerminalIfSupervised(args);

// Report the exception and exit. The runtime's own handler would block forever if nobody reads standard error.
AppDomain.CurrentDomain.UnhandledException +=
    (_, crash) => Environment.Exit(CommandLine.Report(crash.ExceptionObject, args).Value);

RuntimeSettings.RestartIfIgnored(args);

int exitCode = await CommandLine.RunAsync(args);

// Exit instead of returning, so that a thread that hangs on a failed disk cannot keep the process alive.
Environment.Exit(exitCode);
