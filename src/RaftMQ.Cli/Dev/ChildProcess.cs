using System.Diagnostics;
using RaftMQ.Queues.Users;

namespace RaftMQ.Cli.Dev;

/// <summary>
/// The process of a node. The supervisor holds the write end of the pipe that is the node's standard input. The node stops when
/// this pipe is closed, so the node also stops if the supervisor crashes.
/// </summary>
internal sealed class ChildProcess : IDisposable
{
    private static readonly string[] OverridePrefixes = ["RAFTMQ_", "RABBITMQ_"];

    private readonly Process _process;
    private readonly long _started = TimeProvider.System.GetTimestamp();

    private ChildProcess(Process process) => _process = process;

    public int Pid => _process.Id;

    public TimeSpan RanFor => TimeProvider.System.GetElapsedTime(_started);

    /// <summary>Starts a node with this program.</summary>
    /// <param name="configuration">The configuration file of the node.</param>
    /// <param name="onLine">Gets each line of the node's output, on threads of the pool.</param>
    public static ChildProcess Start(string configuration, string? logLevel, Action<string> onLine)
    {
        string[] arguments =
        [
            .. ThisProgram.Command[1..], "serve", "--config", configuration, SupervisedProcess.Option, ReferencePage.Option,
            .. logLevel is null ? [] : new[] { "--log-level", logLevel },
        ];
        var start = new ProcessStartInfo(ThisProgram.Command[0], arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };

        // Remove the variables that a node reads. With them, all nodes would get the same id and folder, or have no guest.
        foreach (string name in start.Environment.Keys.Where(name => name != Setting.VariableOf(Logs.LevelKey))
            .Where(name => OverridePrefixes.Any(prefix => name.StartsWith(prefix, StringComparison.OrdinalIgnoreCase))).ToArray())
        {
            start.Environment.Remove(name);
        }

        foreach ((string name, string value) in FirstUserVariables(EnvironmentOverrides.OfProcess()))
        {
            start.Environment[name] = value;
        }

        var process = new Process { StartInfo = start };
        process.OutputDataReceived += (_, line) => Forward(line.Data);
        process.ErrorDataReceived += (_, line) => Forward(line.Data);
        process.Start();
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        return new ChildProcess(process);

        void Forward(string? line)
        {
            if (line is not null)
            {
                onLine(line);
            }
        }
    }

    /// <summary>Whether a variable is RabbitMQ's, and no input of <see cref="FirstUserVariables"/>.</summary>
    public static bool DropsVariableOfRabbitMq(string name) => name.StartsWith("RABBITMQ_", StringComparison.Ordinal)
        && !name.StartsWith("RABBITMQ_DEFAULT_", StringComparison.Ordinal);

    /// <summary>The variables with which a node creates the user and the virtual host of <c>RABBITMQ_DEFAULT_*</c>.</summary>
    /// <exception cref="ConfigurationException">A variable of RabbitMQ cannot be obeyed.</exception>
    public static Dictionary<string, string> FirstUserVariables(IReadOnlyDictionary<string, string> environment)
    {
        var ofRabbitMq = environment.Where(each => each.Key.StartsWith("RABBITMQ_", StringComparison.Ordinal)).ToDictionary();
        AccessOptions access = ServeConfigurationLoader.Load(path: null, ofRabbitMq).Configuration.Access;
        if (access.FirstUser is { Name: User.Guest, Password: not User.Guest } guest)
        {
            throw new ConfigurationException(
                guest.Source, "dev needs the user guest with its usual password; set RABBITMQ_DEFAULT_USER to another name");
        }

        Dictionary<string, string> variables = [];
        if (access.FirstVirtualHost is { } host)
        {
            variables["RABBITMQ_DEFAULT_VHOST"] = host;
        }

        if (access.FirstUser is { Name: not User.Guest } user)
        {
            variables["RABBITMQ_DEFAULT_USER"] = user.Name;
            variables["RABBITMQ_DEFAULT_PASS"] = user.Password;
        }

        return variables;
    }

    /// <summary>Waits until the process has ended.</summary>
    /// <returns>The exit code; after a signal, 128 plus the number of the signal.</returns>
    public async Task<int> WaitAsync()
    {
        await _process.WaitForExitAsync();
        return _process.ExitCode;
    }

    public void Stop() => _process.StandardInput.Close();

    /// <returns>False if the process has already ended.</returns>
    public bool Kill()
    {
        if (_process.HasExited)
        {
            return false;
        }

        _process.Kill();
        return true;
    }

    public void Dispose() => _process.Dispose();
}
