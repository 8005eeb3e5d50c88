import { redrive } from '../actions/queues.js';
import {
    deleteDelayedMessage, deleteMessage, downloadDelayedMessage, downloadMessage, moveMessage, redriveMessage, sendDelayedMessage,
} from '../actions/single-message.js';
import { ActionButton } from '../components/action.js';
import { CommandLine } from '../components/command-line.js';
import { Message } from '../components/message.js';
import { Card, Empty, Loaded } from '../components/parts.js';
import { STATES } from '../components/traffic.js';
import { inHost } from '../lib/api.js';
import { curl, hostOption, raftmq } from '../lib/command.js';
import { count, number } from '../lib/format.js';
import { html, useState } from '../lib/preact.js';
import { refresh, useResource } from '../lib/resource.js';
import { route, setParameters } from '../lib/route.js';
import { useStore } from '../lib/store.js';

const FEW = 5;
const MANY = 50;
const MAX_BODY_BYTES = 16_384;

// A search reads up to 32 MiB.
const SEARCH_REFRESH_MS = 60_000;

const STORED = /** @type {const} */ ({ id: 'ready', title: 'Stored', hint: 'They stay after they are read.' });

/** @param {Api.PeekedMessageResponse} message */
const mayBeRedriven = ({ state, failures }) => state === 'parked' || (state === 'delayed' && failures > 0);

/** @param {{name: string, messages: Api.PeekedMessageResponse[], isStream?: boolean, isInExchange?: boolean}} props */
function MessageList({ name, messages, isStream, isInExchange }) {
    /**
     * @param {string} label
     * @param {(name: string, message: Api.PeekedMessageResponse) => AnyAction} action
     * @param {Api.PeekedMessageResponse} message
     */
    const button = (label, action, message, kind = '') => html`
        <${ActionButton} kind="quiet ${kind}" of="message ${message.id}" action=${() => action(name, message)}>${label}<//>`;
    const buttonsOf = (/** @type {Api.PeekedMessageResponse} */ message) => (isInExchange ? [
        button('Download', downloadDelayedMessage, message),
        button('Send now', sendDelayedMessage, message),
        button('Delete', deleteDelayedMessage, message, 'risky'),
    ] : [
        button('Download', downloadMessage, message),
        mayBeRedriven(message) && button('Redrive', redriveMessage, message),
        !isStream && button('Move', moveMessage, message),
        !isStream && button('Delete', deleteMessage, message, 'risky'),
    ]);
    return html`
        <ol class="messages">
            ${messages.map(message => html`
                <li key=${message.handle}>
                    <${Message} message=${message} isInExchange=${isInExchange}>${buttonsOf(message)}<//>
                </li>`)}
        </ol>`;
}

/** @param {{search: string}} props */
function MessageSearch({ search = '' }) {
    const [text, setText] = useState(search);
    function submit(/** @type {Event} */ event) {
        event.preventDefault();
        setParameters({ search: text });
        refresh();
    }

    return html`
        <form class="buttons" onSubmit=${submit}>
            <input type="search" aria-label="Text or header=value" placeholder="Text or header=value" value=${text}
                autocapitalize="off" spellcheck=${false} onInput=${event => setText(event.target.value)} />
            <button>Search</button>
        </form>`;
}

/**
 * The messages that blocked messages wait for, and why they are still there.
 * @param {{name: string}} props
 */
export function BlockingMessages({ name }) {
    const resource = useResource(inHost('GET /v1/queues/{queue}/messages', { queue: name, state: 'blocking', limit: FEW }));
    return html`
        <${Card} title="Blocking messages" hint="Blocked messages wait for them. At most ${FEW} groups are shown.">
            <${Loaded} resource=${resource}>
                ${({ messages }) => html`<${MessageList} name=${name} messages=${messages} />`}
            <//>
        <//>`;
}

/**
 * The messages that wait in a delayed exchange, the earliest first.
 * @param {{name: string, total: number}} props
 */
export function DelayedMessages({ name, total }) {
    const { search, more } = useStore(route).parameters;
    const query = { limit: more ? MANY : FEW, search, maxBodyBytes: MAX_BODY_BYTES };
    const request = inHost('GET /v1/exchanges/{exchange}/messages', { exchange: name, ...query });
    const resource = useResource(request, search ? { refreshMs: SEARCH_REFRESH_MS } : {});
    const command = raftmq('peek', [name], { exchange: true, search, ...hostOption() });
    return html`
        <${Card} title="Delayed messages" hint="${count(total, 'message')}, the earliest first. Looking changes nothing."
            buttons=${html`<${MessageSearch} search=${search} />`}>
            <${Loaded} resource=${resource}>
                ${({ messages }) => (messages.length === 0
                    ? html`<${Empty}>No message ${search ? `has "${search}"` : 'waits'}.<//>`
                    : html`<${MessageList} name=${name} messages=${messages} isInExchange />`)}
            <//>
            <div class="card-end">
                ${total > FEW && html`
                    <button onClick=${() => setParameters({ more: !more })}>Show ${more ? 'fewer' : 'more'}</button>`}
                <${CommandLine} lines=${{ raftmq: command, curl: curl(request) }} />
            </div>
        <//>`;
}

/**
 * The oldest messages of a queue in one state. The route only reads.
 * @param {{queue: Api.QueueResponse}} props
 */
export function QueueMessages({ queue }) {
    const { parameters } = useStore(route);
    const states = queue.type === 'stream' ? [STORED] : STATES;
    const state = states.find(({ id }) => id === parameters.state) ?? states[0];
    const limit = parameters.more ? MANY : FEW;
    const { search } = parameters;
    const query = { state: state.id, limit, search, maxBodyBytes: MAX_BODY_BYTES };
    const request = inHost('GET /v1/queues/{queue}/messages', { queue: queue.queue, ...query });
    const resource = useResource(request, search ? { refreshMs: SEARCH_REFRESH_MS } : {});
    const searched = resource.data?.searched;
    const hint = searched == null ? 'Looking changes nothing.' : `Searched the first ${count(searched, 'message')}.`;
    const hasDeadLetters = state.id === 'ready' && queue.type !== 'stream' && !resource.isPrevious
        && resource.data?.messages.some(message => message.deaths);
    const buttons = html`
        <${MessageSearch} search=${search} />
        ${queue.parked > 0 && html`<${ActionButton} action=${() => redrive(queue)}>Redrive parked<//>`}
        ${hasDeadLetters && html`<${ActionButton} action=${() => redrive(queue, true)}>Send dead letters back<//>`}`;
    const command = raftmq('peek', [queue.queue], { state: state.id, search, ...hostOption() });
    return html`
        <${Card} title="Oldest messages" hint=${hint} buttons=${buttons}>
            <div class="tabs" role="group" aria-label="State of the messages">
                ${states.map(({ id, title }) => html`
                    <button class="tab" aria-pressed=${id === state.id} onClick=${() => setParameters({ state: id })}>
                        ${title} <span class="faint">${number(queue[id])}</span>
                    </button>`)}
                <span class="hint">${state.hint}</span>
            </div>
            <${Loaded} resource=${resource}>
                ${({ messages }) => (messages.length === 0
                    ? html`<${Empty}>No message ${search ? `has "${search}"` : `is ${state.title.toLowerCase()}`}.<//>`
                    : html`<${MessageList} name=${queue.queue} messages=${messages} isStream=${queue.type === 'stream'} />`)}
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
