import { redrive } from '../actions/queues.js';
import { ActionButton } from '../components/action.js';
import { CommandLine } from '../components/command-line.js';
import { Message } from '../components/message.js';
import { Card, Empty, Loaded } from '../components/parts.js';
import { STATES } from '../components/traffic.js';
import { inHost, path } from '../lib/api.js';
import { curl, hostOption, raftmq } from '../lib/command.js';
import { number } from '../lib/format.js';
import { html } from '../lib/preact.js';
import { useResource } from '../lib/resource.js';
import { route, setParameters } from '../lib/route.js';
import { useStore } from '../lib/store.js';

const FEW = 5;
const MANY = 50;
const STORED = { id: 'ready', title: 'Stored', hint: 'They stay after they are read.' };

/** The messages that blocked messages wait for, and why they are still there. */
export function BlockingMessages({ name }) {
    const resource = useResource(inHost(path`/v1/queues/${name}/messages`, { state: 'blocking', limit: FEW }));
    return html`
        <${Card} title="Blocking messages" hint="Blocked messages wait for them. At most ${FEW} groups are shown.">
            <${Loaded} resource=${resource}>
                ${({ messages }) => html`
                    <ol class="messages">${messages.map(message => html`<li><${Message} message=${message} /></li>`)}</ol>`}
            <//>
        <//>`;
}

/** The oldest messages of a queue in one state. The route only reads. */
export function QueueMessages({ queue }) {
    const { parameters } = useStore(route);
    const states = queue.settings.stream ? [STORED] : STATES;
    const state = states.find(({ id }) => id === parameters.state) ?? states[0];
    const limit = parameters.more ? MANY : FEW;
    const request = { path: inHost(path`/v1/queues/${queue.queue}/messages`, { state: state.id, limit }) };
    const resource = useResource(request.path);
    const hasDeadLetters = state.id === 'ready' && !queue.settings.stream && !resource.isPrevious
        && resource.data?.messages.some(message => message.deaths);
    const buttons = html`
        ${queue.parked > 0 && html`<${ActionButton} action=${() => redrive(queue)}>Redrive parked<//>`}
        ${hasDeadLetters && html`<${ActionButton} action=${() => redrive(queue, true)}>Send dead letters back<//>`}`;
    const command = raftmq('peek', [queue.queue], { state: state.id, ...hostOption() });
    return html`
        <${Card} title="Oldest messages" hint="Looking changes nothing." buttons=${buttons}>
            <div class="tabs" role="group" aria-label="State of the messages">
                ${states.map(({ id, title }) => html`
                    <button class="tab" aria-pressed=${id === state.id} onClick=${() => setParameters({ state: id })}>
                        ${title} <span class="faint">${number(queue[id])}</span>
                    </button>`)}
                <span class="hint">${state.hint}</span>
            </div>
            <${Loaded} resource=${resource}>
                ${({ messages }) => (messages.length === 0
                    ? html`<${Empty}>No message is ${state.title.toLowerCase()}.<//>` : html`
                    <ol class="messages">
                        ${messages.map(message => html`
                            <li><${Message} message=${message} maxFailures=${queue.settings.maxFailures} /></li>`)}
                    </ol>`)}
            <//>
            <div class="card-end">
                ${queue[state.id] > FEW && html`
                    <button onClick=${() => setParameters({ more: limit === FEW })}>
                        Show ${limit === FEW ? 'more' : 'fewer'}
                    </button>`}
                <${CommandLine} lines=${{ raftmq: command, curl: curl(request) }} />
            </div>
        <//>`;
}
