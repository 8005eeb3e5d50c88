// Runs the .NET runtime with the simulated cluster, so that a long replay never blocks the page.
import { dotnet } from './_framework/dotnet.js';

const playBudgetMs = 10;
const progressMs = 100;
const waiting = [];
let isWorking = false;

// Not "onmessage": with that, the runtime takes this worker for one of its own threads.
addEventListener('message', ({ data }) => {
    waiting.push(data);
    work();
});

const starting = (async () => {
    const runtime = await dotnet.create();
    const exports = await runtime.getAssemblyExports(runtime.getConfig().mainAssemblyName);
    const session = exports.RaftMQ.Playground.Browser.Exports;
    postMessage({ stories: session.Stories() });
    return session;
})();

async function work() {
    if (isWorking) {
        return;
    }

    isWorking = true;
    while (waiting.length > 0) {
        try {
            postMessage(await carryOut(await starting, waiting.shift()));
        } catch (error) {
            waiting.length = 0;
            postMessage({ error: error.message ?? String(error) });
        }
    }

    isWorking = false;
}

// If the cluster is slower than the chosen speed, playing gets as far as it can in one frame.
async function carryOut(session, { number, command, argument, isPaused }) {
    const began = performance.now();
    session[command](argument);
    let pauseAt = began + (command === 'Play' ? playBudgetMs : progressMs);
    while (!session.Work()) {
        if (performance.now() < pauseAt) {
            continue;
        }

        if (command === 'Play' || waiting.some(next => next.command === 'Open')) {
            break;
        }

        postMessage({ progress: session.Now() });
        await new Promise(resume => setTimeout(resume));
        pauseAt = performance.now() + progressMs;
    }

    return { number, now: session.Now(), json: session.Show(isPaused), workMs: performance.now() - began };
}
