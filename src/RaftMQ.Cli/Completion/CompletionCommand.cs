namespace RaftMQ.Cli.Completion;

/// <summary>
/// <c>raftmq completion</c>: prints a script that asks <see cref="Suggestions"/> at each Tab. So a script knows no command, and
/// stays valid after an upgrade.
/// </summary>
internal static class CompletionCommand
{
    private static readonly Dictionary<string, string> Scripts = new()
    {
        ["bash"] = """
            _raftmq() {
                local line="${COMP_LINE:0:COMP_POINT}" word
                line="${line#*"$1"}"
                # Bash replaces only the part of a word that follows the last = or :.
                local kept="${line##*[[:space:]]}"
                kept="${kept%"$2"}"
                [[ $kept == *[=:] ]] || kept=
                COMPREPLY=()
                while IFS= read -r word; do
                    printf -v word %q "${word#"$kept"}"
                    COMPREPLY+=("$word")
                done < <("${1/#\~/$HOME}" '[suggest]' "$line" 2>/dev/null)
            }
            complete -o default -F _raftmq raftmq
            """,
        ["zsh"] = """
            #compdef raftmq
            _raftmq() {
                local -a found
                found=(${(f)"$(${~words[1]} '[suggest]' "${words[2,CURRENT-1]} $PREFIX" 2>/dev/null)"})
                compadd -a found || _files
            }
            if [[ $funcstack[1] == _raftmq ]]; then _raftmq "$@"; else compdef _raftmq raftmq; fi
            """,
        ["fish"] = """
            function __raftmq
                set -l words (commandline -opc)
                set -l typed (commandline -ct)
                set -l before (string escape -- $words[2..])
                set -l found ($words[1] '[suggest]' "$before $typed" 2>/dev/null)
                if set -q found[1]
                    printf '%s\n' $found
                else
                    __fish_complete_path "$typed"
                end
            end
            complete -c raftmq -f -a '(__raftmq)'
            """,
        ["powershell"] = """
            Register-ArgumentCompleter -Native -CommandName raftmq, raftmq.exe -ScriptBlock {
                param($word, $command, $cursor)
                $program = $command.CommandElements[0]
                $length = $cursor - $command.Extent.StartOffset
                $line = $command.Extent.Text.PadRight($length).Substring(0, $length)
                $line = $line.Substring($program.Extent.EndOffset - $command.Extent.StartOffset)
                & $program.Value '[suggest]' $line 2>$null | ForEach-Object {
                    $quoted = [Management.Automation.Language.CodeGeneration]::EscapeSingleQuotedStringContent($_)
                    $text = if ($_ -match '^[\w./=-]+$') { $_ } else { "'$quoted'" }
                    [Management.Automation.CompletionResult]::new($text, $_, 'ParameterValue', $_)
                }
            }
            """,
    };

    public static Command Build()
    {
        string shells = Plural.List(Scripts.Keys, "or");
        var shell = new Argument<string>("SHELL") { Description = $"{shells}.", HelpName = string.Join('|', Scripts.Keys) };
        var command = new CommandWithExample(
            "completion", "Print the script that completes commands, options and names in a shell.",
            """
            eval "$(raftmq completion bash)"                               # in ~/.bashrc
            eval "$(raftmq completion zsh)"                                # in ~/.zshrc, after compinit
            raftmq completion fish | source                                # in ~/.config/fish/config.fish
            raftmq completion powershell | Out-String | Invoke-Expression  # in $PROFILE
            """) { shell };
        command.SetAction(arguments =>
        {
            string name = arguments.GetRequiredValue(shell);
            string script = Scripts.GetValueOrDefault(name == "pwsh" ? "powershell" : name)
                ?? throw new CommandFailedException(ExitCode.Configuration, $"SHELL must be {shells}, not \"{name}\"");
            CommandConsole.Out.Write(script.ReplaceLineEndings("\n") + "\n");
        });
        return command;
    }
}
