// The page's end of worker.js. Commands are the methods of Exports.cs. They keep their order.
export class Engine {
    /** The last frame (Views/Frame.cs), and the simulated time in microseconds. */
    frame = null;
    now = 0;

    #worker = new Worker(new URL('worker.js', import.meta.url), { type: 'module' });
    #sent = 0;
    #answered = 0;

    constructor({ onStories, onProgress, onAnswer, onError }) {
        const fail = text => {
            this.#answered = this.#sent;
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
                onAnswer();
            }
        });
    }

    get isBusy() {
        return this.#answered < this.#sent;
    }

    send(command, argument, isPaused) {
        this.#worker.postMessage({ number: ++this.#sent, command, argument, isPaused });
    }
}
