#!/usr/bin/env node
// The command raftmq of the npm package. It runs the program, and passes on signals and the exit code.
const { spawn } = require('node:child_process');
const { constants } = require('node:os');

const isWindows = process.platform === 'win32';

// The handlers come first, so that no signal ends the launcher after it has started the program.
for (const signal of isWindows ? ['SIGINT', 'SIGBREAK'] : ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT']) {
    // A terminal sends the signals of its keys to the program itself. A second Ctrl-C would end the program at once.
    const isFromTerminal = isWindows || (process.stderr.isTTY && ['SIGINT', 'SIGQUIT'].includes(signal));
    process.on(signal, () => isFromTerminal || child.kill(signal));
}

const child = start();
child.on('error', fail);
child.on('exit', (code, signal) => {
    process.exitCode = code ?? 128 + constants.signals[signal];
});

// On Windows, Node.js ends its children by itself.
if (child.pid && !isWindows) {
    stopIfLauncherIsKilled();
}

function start() {
    try {
        return spawn(require('./index.js').program, process.argv.slice(2), { stdio: 'inherit' });
    } catch (error) {
        fail(error);
    }
}

/** SIGKILL cannot be passed on. So a shell reads a pipe from the launcher, and stops the program if the pipe just closes. */
function stopIfLauncherIsKilled() {
    const options = { stdio: ['pipe', 'ignore', 'ignore'], detached: true };
    const watchdog = spawn('/bin/sh', ['-c', `read -r line || kill ${child.pid}`], options);
    // The watchdog may have been killed. That must not change the exit code.
    watchdog.stdin.on('error', () => {});
    child.on('exit', () => watchdog.stdin.end('\n'));
}

function fail(error) {
    console.error(error.message);
    process.exit(1);
}
