import { redrive } from '../actions/queues.js';
import { ActionButton } from '../components/action.js';
import { CommandLine } from '../components/command-line.js';
import { MessageList, useMessageList, WholeMessage, withHandles } from '../components/message-list.js';
import { Card, Loaded } from '../components/parts.js';
import { PAGE_SIZE } from '../components/table.js';
import { STATES } from '../components/traffic.js';
import { inHost } from '../lib/api.js';
import { curl, hostOption, raftmq } from '../lib/command.js';
import { count, number } from '../lib/format.js';
import { html, useState } from '../lib/preact.js';
import { refresh, useResource } from '../lib/resource.js';
import { route, setParameters } from '../lib/route.js';
import { useStore } from '../lib/store.js';
import { StreamMessages } from './stream-messages.js';

const MAX_GROUPS = 5;
const UNCHANGED = 'Browsing does not consume or change messages.';

// A search reads up to 32 MiB.
const SEARCH_REFRESH_MS = 60_000;

/** @param {{search?: string}} props */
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
 * The pages of a peek. The node's cursors only lead forward, so those of the earlier pages are kept.
 * @param {'queue' | 'mqtt' | 'stream' | 'exchange'} place @param {string} name @param {(typeof STATES)[number]['id']} [state]
 */
function usePeek(place, name, state) {
    const search = useStore(route).parameters.search || undefined;
    const filter = `${state} ${search}`;
    const [paging, setPaging] = useState({ filter, cursors: /** @type {string[]} */ ([]) });
    const cursors = paging.filter === filter ? paging.cursors : [];
    if (paging.filter !== filter) {
        setPaging({ filter, cursors });
    }

    const query = { limit: PAGE_SIZE, search, after: cursors.at(-1) };
    const request =
        place === 'exchange'
            ? inHost('GET /v1/exchanges/{exchange}/messages', { exchange: name, ...query })
            : inHost('GET /v1/queues/{queue}/messages', { queue: name, state, ...query });
    const list = useMessageList(request, { scope: filter, ...(search && { refreshMs: SEARCH_REFRESH_MS }) });
    const options = {
        exchange: place === 'exchange' || undefined,
        state,
        search,
        after: query.after,
        ...hostOption(),
    };
    const turnTo = (/** @type {string[]} */ others) => () => setPaging({ filter, cursors: others });
    const next = !list.resource.isPrevious && list.resource.data?.next;
    const pages = {
        First: cursors.length > 0 && turnTo([]),
        Previous: cursors.length > 0 && turnTo(cursors.slice(0, -1)),
        Next: next && turnTo([...cursors, next]),
    };
    const lines = { raftmq: raftmq('peek', [name], { ...options, max: PAGE_SIZE }), curl: curl(request) };
    return { place, name, search, list, pages, page: cursors.length + 1, lines };
}

/**
 * `empty` says that the list has no message.
 * @param {{peek: ReturnType<typeof usePeek>, empty: string}} props
 */
function PeekedMessages({ peek: { place, name, search, list, pages, page, lines }, empty }) {
    const { messages = [], searched, hidden } = list.resource.data ?? {};
    const isShort = pages.Next && messages.length < PAGE_SIZE && !hidden;
    const pageText = `Page ${page}${isShort ? ', which is short because the messages are large' : ''}`;
    const status = searched == null ? pageText : `Searched the ${page === 1 ? 'first' : 'next'} ${count(searched, 'message')}`;
    const notFound = pages.Next
        ? `None of these messages has "${search}". Press Next to search further.`
        : `No ${page === 1 ? '' : 'further '}message has "${search}".`;
    const nothing = page === 1 ? empty : 'The messages of this page are no longer there.';
    const note = hidden ? `Your topic permission hides ${count(hidden, 'message')}.` : '';
    const noneShown = hidden ? 'This page has no message that you may read.' : nothing;
    return html`
        <${MessageList} place=${place} name=${name} list=${list} messages=${withHandles(messages)} pages=${pages} page=${page}
            status=${status} note=${note} empty=${search ? notFound : noneShown} />
        <div class="card-end"><${CommandLine} lines=${lines} /></div>`;
}

/**
 * The messages that blocked messages wait for, and why they are still there.
 * @param {{name: string}} props
 */
export function BlockingMessages({ name }) {
    const resource = useResource(
        inHost('GET /v1/queues/{queue}/messages', { queue: name, state: 'blocking', limit: MAX_GROUPS }),
    );
    return html`
        <${Card} title="Blocking messages"
            hint="Later messages of the same group wait until these are acked. At most ${MAX_GROUPS} groups are shown.">
            <${Loaded} resource=${resource}>
                ${({ messages }) => html`
                    <ol class="blocking">
                        ${withHandles(messages).map(
                            message => html`
                            <li key=${message.handle}><${WholeMessage} place="queue" name=${name} message=${message} /></li>`,
                        )}
                    </ol>`}
            <//>
        <//>`;
}

/**
 * The messages that wait in a delayed exchange, the earliest first.
 * @param {{name: string, total: number}} props
 */
export function DelayedMessages({ name, total }) {
    const peek = usePeek('exchange', name);
    return html`
        <${Card} title="Delayed messages" hint="${count(total, 'message')}, the earliest first. ${UNCHANGED}"
            buttons=${html`<${MessageSearch} search=${peek.search} />`}>
            <${PeekedMessages} peek=${peek} empty="No message is waiting." />
        <//>`;
}

/**
 * The messages of a queue or a stream.
 * @param {{queue: Api.QueueResponse}} props
 */
export function QueueMessages({ queue }) {
    const { search } = useStore(route).parameters;
    return queue.type !== 'stream'
        ? html`<${MessagesByState} queue=${queue} />`
        : html`
        <${Card} title="Browse messages" hint=${UNCHANGED} buttons=${html`<${MessageSearch} search=${search} />`}>
            ${search ? html`<${FoundInStream} name=${queue.queue} />` : html`<${StreamMessages} queue=${queue} />`}
        <//>`;
}

/** @param {{name: string}} props */
const FoundInStream = ({ name }) => html`<${PeekedMessages} peek=${usePeek('stream', name)} empty="The stream is empty." />`;

/** @param {{queue: Api.QueueResponse}} props */
function MessagesByState({ queue }) {
    const { parameters } = useStore(route);

    const state = STATES.find(({ id }) => id === parameters.state) ?? STATES[0];
    const peek = usePeek(queue.role ? 'mqtt' : 'queue', queue.queue, state.id);
    const { data, isPrevious } = peek.list.resource;
    const hasDeadLetters = !queue.role && state.id === 'ready' && !isPrevious && data?.messages.some(message => message.deaths);
    const buttons = html`
        <${MessageSearch} search=${peek.search} />
        ${queue.parked > 0 && html`<${ActionButton} action=${() => redrive(queue)}>Redrive parked<//>`}
        ${hasDeadLetters && html`<${ActionButton} action=${() => redrive(queue, true)}>Send dead letters back<//>`}`;
    return html`
        <${Card} title="Browse messages" hint=${UNCHANGED} buttons=${buttons}>
            <div class="tabs" role="group" aria-label="State of the messages">
                ${STATES.map(
                    ({ id, title }) => html`
                    <button class="tab" aria-pressed=${id === state.id} onClick=${() => setParameters({ state: id })}>
                        ${title} <span class="faint">${number(queue[id])}</span>
                    </button>`,
                )}
                <span class="hint">${state.hint}</span>
            </div>
            <${PeekedMessages} peek=${peek} empty="No message is ${state.title.toLowerCase()}." />
        <//>`;
}
