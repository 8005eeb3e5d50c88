// The page's end of worker.js. Commands are the methods of Exports.cs. They keep their order.
export class Engine {
    /** The last frame (Views/Frame.cs), and the simulated time in microseconds. */
    frame = null;
    now = 0;

    #worker = new Worker(new URL('worker.js', import.meta.url), { type: 'module' });
    #sent = 0;
    #answered = 0;
    #waitingSeek = null;

    constructor({ onStories, onProgress, onAnswer, onError }) {
        const fail = text => {
            this.#answered = this.#sent;
            this.#waitingSeek = null;
            onError(text);
        };
        this.#worker.addEventListener('error', () => fail('The playground cannot load its files; reload the page'));
        this.#worker.addEventListener('message', ({ data }) => {
            if (data.stories) {
                onStories(JSON.parse(data.stories));
            } else if (data.error) {
                fail(data.error);
            } else if (data.progress !== undefined) {
                onProgress(data.progress);
            } else {
                this.#answered = data.number;
                this.now = data.now;
                this.frame = data.json ? JSON.parse(data.json) : this.frame;
                this.#postWaitingSeek();
                onAnswer();
            }
        });
    }

    get isBusy() {
        return this.#answered < this.#sent;
    }

    /** Each seek may replay the whole run. So it waits for the worker, and a newer one replaces it. */
    send(command, argument, isPaused) {
        const mustWait = command === 'Seek' && this.isBusy;
        const message = { number: ++this.#sent, command, argument, isPaused };
        if (mustWait) {
            this.#waitingSeek = message;
        } else {
            this.#postWaitingSeek();
            this.#worker.postMessage(message);
        }
    }

    #postWaitingSeek() {
        if (this.#waitingSeek) {
            this.#worker.postMessage(this.#waitingSeek);
            this.#waitingSeek = null;
        }
    }
}
