// Messages as a table with one line for each. A line opens the whole message, and several lines can be selected.
import { deleteSeveral, deleteSeveralDelayed, moveSeveral, redriveSeveral, sendSeveralDelayed } from '../actions/selection.js';
import {
    deleteDelayedMessage,
    deleteMessage,
    downloadDelayedMessage,
    downloadMessage,
    moveMessage,
    redriveMessage,
    sendDelayedMessage,
} from '../actions/single-message.js';
import { inHost } from '../lib/api.js';
import { bytes, duration, number, time } from '../lib/format.js';
import { html, useLayoutEffect, useRef, useState } from '../lib/preact.js';
import { required } from '../lib/required.js';
import { actions, useResource } from '../lib/resource.js';
import { useStore } from '../lib/store.js';
import { ActionButton } from './action.js';
import { Message, sizeOf } from './message.js';
import { Badge, Count, Empty, Loaded, TraceLink } from './parts.js';

/** A larger body would slow the page down. It can be downloaded. */
const MAX_OPENED_BYTES = 1_048_576;
const MAX_START_LENGTH = 200;

/** @typedef {{title: string, kind?: string, cell: (message: ListedMessage) => unknown}} MessageColumn */

/**
 * @typedef {{label: string, kind?: string, applies?: (message: ListedMessage) => boolean,
 *     one: (name: string, message: ListedMessage) => AnyAction, several?: (name: string, all: ListedMessage[]) => AnyAction}}
 *     MessageAction
 */

/** @param {number} ms */
const fromNow = ms => (ms > Date.now() ? `in ${duration(ms - Date.now())}` : 'now');

/** @param {ListedMessage} message */
const dueIn = ({ publishedMs, untilMs = publishedMs }) => fromNow(untilMs);

/** @param {ListedMessage} message */
const ageOf = message =>
    message.state === 'delayed' ? `due ${dueIn(message)}` : duration(Math.max(0, Date.now() - message.publishedMs));

/** @param {ListedMessage} message */
const stateOf = ({ state, deaths }) => html`${state}${deaths && html` <${Badge} tone="warning">dead letter<//>`}`;

/** @param {ListedMessage} message */
const startOf = ({ body }) =>
    body
        ? html`<code>${body.trimStart().slice(0, MAX_START_LENGTH)}</code>`
        : html`<span class="faint">${body == null ? '(binary)' : '(empty)'}</span>`;

/**
 * A phone leaves out the `minor` columns. The opened message has their values.
 * @satisfies {Record<string, MessageColumn>}
 */
const COLUMNS = {
    id: { title: 'Id', cell: ({ id, messageId }) => html`<span class="own-id">${messageId || id}</span>` },
    trace: { title: 'Broker id', kind: 'minor', cell: ({ id }) => html`<${TraceLink} id=${id} />` },
    offset: { title: 'Offset', cell: ({ offset }) => number(offset) },
    state: { title: 'State', kind: 'minor', cell: stateOf },
    age: { title: 'Age', kind: 'number', cell: ageOf },
    due: { title: 'Due', kind: 'number', cell: dueIn },
    expires: { title: 'Expires', kind: 'minor number', cell: ({ expiresMs }) => expiresMs && fromNow(expiresMs) },
    published: { title: 'Published', kind: 'minor', cell: ({ publishedMs }) => time(publishedMs) },
    key: { title: 'Routing key', kind: 'minor key', cell: ({ routingKey }) => routingKey },
    group: { title: 'Group', kind: 'minor key', cell: ({ group }) => group },
    deliveries: { title: 'Deliveries', kind: 'minor number', cell: ({ deliveries }) => html`<${Count} value=${deliveries} />` },
    size: { title: 'Size', kind: 'minor number', cell: message => bytes(sizeOf(message)) },
    body: { title: 'Body', kind: 'start', cell: startOf },
};

/** @param {ListedMessage} message */
const mayBeRedriven = ({ state, failures = 0 }) => state === 'parked' || (state === 'delayed' && failures > 0);

/**
 * The places that have messages. The first column names a message.
 * @type {Record<'queue' | 'mqtt' | 'stream' | 'exchange', {columns: (keyof typeof COLUMNS)[], actions: MessageAction[]}>}
 */
const PLACES = {
    queue: {
        columns: ['id', 'trace', 'state', 'age', 'expires', 'key', 'group', 'deliveries', 'size', 'body'],
        actions: [
            { label: 'Download', one: downloadMessage },
            { label: 'Redrive', one: redriveMessage, several: redriveSeveral, applies: mayBeRedriven },
            { label: 'Move', one: moveMessage, several: moveSeveral },
            { label: 'Delete', kind: 'risky', one: deleteMessage, several: deleteSeveral },
        ],
    },
    mqtt: {
        columns: ['id', 'trace', 'state', 'age', 'expires', 'key', 'deliveries', 'size', 'body'],
        actions: [
            { label: 'Download', one: downloadMessage },
            { label: 'Delete', kind: 'risky', one: deleteMessage, several: deleteSeveral },
        ],
    },
    stream: {
        columns: ['offset', 'published', 'age', 'key', 'size', 'body'],
        actions: [{ label: 'Download', one: downloadMessage }],
    },
    exchange: {
        columns: ['id', 'trace', 'due', 'key', 'size', 'body'],
        actions: [
            { label: 'Download', one: downloadDelayedMessage },
            { label: 'Send now', one: sendDelayedMessage, several: sendSeveralDelayed },
            { label: 'Delete', kind: 'risky', one: deleteDelayedMessage, several: deleteSeveralDelayed },
        ],
    },
};

/** @typedef {{place: keyof typeof PLACES, name: string}} Source */

/**
 * Reads a list of messages, and remembers which are opened or selected. While any is, the list is not read again, so that
 * nothing moves under the pointer. The selection goes along to other pages, until an action runs or `scope` changes.
 * @template {{messages: {handle?: string}[]}} Data
 * @param {ApiRequest<Data>} request @param {{refreshMs?: number, isStill?: boolean, scope?: string}} options
 */
export function useMessageList(request, { refreshMs, isStill, scope } = {}) {
    const [marks, setMarks] = useState(/** @type {Record<'opened' | 'selected', string[]>} */ ({ opened: [], selected: [] }));
    const isMarked = marks.opened.length + marks.selected.length > 0;
    const resource = useResource(request, { refreshMs, isStill: isStill || isMarked });
    const carried = useRef(/** @type {(ListedMessage & {page: number})[]} */ ([]));
    const { count: actionCount } = useStore(actions);
    useLayoutEffect(() => {
        carried.current = [];
    }, [actionCount, scope]);
    useLayoutEffect(() => {
        const listed = new Set(resource.isPrevious ? [] : resource.data?.messages.map(({ handle }) => handle));
        const isListed = (/** @type {string} */ handle) => listed.has(handle);
        const isKept = (/** @type {string} */ handle) => isListed(handle) || carried.current.some(each => each.handle === handle);
        setMarks(old => ({ opened: old.opened.filter(isListed), selected: old.selected.filter(isKept) }));
    }, [resource.data, resource.isPrevious]);

    /** @param {keyof typeof marks} mark @param {string[]} handles @param {boolean} isSet */
    const mark = (mark, handles, isSet) =>
        setMarks(old => ({ ...old, [mark]: [...old[mark].filter(each => !handles.includes(each)), ...(isSet ? handles : [])] }));
    return { resource, ...marks, carried, isPaused: isMarked && !isStill, mark };
}

/**
 * The document makes `handle` optional, because a received message has none. Each message of a peek or a read has a handle.
 * @template {{handle?: string}} Message
 * @param {Message[]} messages
 */
export const withHandles = messages => messages.map(message => ({ ...message, handle: required(message.handle) }));

/** @typedef {ReturnType<typeof useMessageList<{messages: {handle?: string}[]}>>} List */

/**
 * `pages` maps the label of each button to what it does, or to nothing if there is no such page. `status` names the page.
 * @param {Source & {list: List, messages: ListedMessage[], pages: Record<string, IfAny<() => void>>,
 *     page?: number, status?: IfAny<string>, note?: IfAny<string>, empty: string}} props
 */
export function MessageList({ place, name, list, messages, pages, page = 0, status, note, empty }) {
    const top = useRef(/** @type {HTMLElement | null} */ (null));
    function turn(/** @type {() => void} */ toPage) {
        list.carried.current = selected;
        toPage();
        const element = required(top.current);
        element.querySelector('.lines')?.scrollTo(0, 0);
        if (element.getBoundingClientRect().top < 0) {
            element.scrollIntoView();
        }
    }

    const others = list.carried.current.filter(({ handle }) => !messages.some(each => each.handle === handle));
    const selected = [...others, ...messages.map(message => ({ ...message, page }))]
        .filter(({ handle }) => list.selected.includes(handle))
        .sort((one, other) => one.page - other.page);
    const stateText = [status, list.isPaused && 'updates paused'].filter(Boolean).join(' · ');
    return html`
        <div class="message-list" ref=${top}>
            ${note && html`<p class="note warning">${note}</p>`}
            <div class="list-bar">
                <div class="buttons">
                    <span role="status" class="hint">${selected.length > 0 ? `${selected.length} selected` : stateText}</span>
                    <${SelectionButtons} place=${place} name=${name} selected=${selected} />
                </div>
                <div class="buttons">
                    ${Object.entries(pages).map(
                        ([label, toPage]) => html`
                        <button class="quiet" aria-disabled=${!toPage} onClick=${() => toPage && turn(toPage)}>
                            ${label}
                        </button>`,
                    )}
                </div>
            </div>
            <${Loaded} resource=${list.resource}>
                ${() =>
                    messages.length === 0
                        ? html`<${Empty}>${empty}<//>`
                        : html`<${Lines} place=${place} name=${name} list=${list} messages=${messages} />`}
            <//>
        </div>`;
}

/** @param {Source & {selected: ListedMessage[]}} props */
const SelectionButtons = ({ place, name, selected }) =>
    PLACES[place].actions.map(({ label, kind = '', applies, several }) => {
        const chosen = applies ? selected.filter(applies) : selected;
        return (
            several
            && chosen.length > 0
            && html`
        <${ActionButton} kind="quiet ${kind}" of="selected" action=${() => several(name, chosen)}>${label}<//>`
        );
    });

/** @param {Source & {list: List, messages: ListedMessage[]}} props */
function Lines({ place, name, list, messages }) {
    /** @type {MessageColumn[]} */
    const [first, ...others] = PLACES[place].columns
        .map(id => COLUMNS[id])
        .filter(column => messages.some(message => column.cell(message) != null));
    const canSelect = PLACES[place].actions.some(action => action.several);

    /** @param {string} label @param {string[]} handles */
    function checkbox(label, handles) {
        const count = handles.filter(handle => list.selected.includes(handle)).length;
        return html`
            <label onClick=${(/** @type {Event} */ event) => event.stopPropagation()}>
                <input type="checkbox" aria-label=${label} checked=${count === handles.length}
                    indeterminate=${count > 0 && count < handles.length}
                    onChange=${event => list.mark('selected', handles, event.target.checked)} />
            </label>`;
    }

    /** @param {ListedMessage} message */
    function line(message) {
        const { id, handle } = message;
        const isOpen = list.opened.includes(handle);
        return [
            html`
                <tr key=${handle} class="line ${isOpen ? 'is-open' : ''}" onClick=${() => list.mark('opened', [handle], !isOpen)}>
                    ${canSelect && html`<td>${checkbox(`Select message ${id}`, [handle])}</td>`}
                    <th scope="row"><button aria-expanded=${isOpen}>${first.cell(message)}</button></th>
                    ${others.map(({ kind, cell }) => html`<td class=${kind}>${cell(message)}</td>`)}
                </tr>`,
            isOpen
                && html`
                <tr key="${handle} opened">
                    <td class="opened" colspan=${others.length + (canSelect ? 2 : 1)}>
                        <${WholeMessage} place=${place} name=${name} message=${message} />
                    </td>
                </tr>`,
        ].filter(Boolean);
    }

    return html`
        <div class="lines"><table class="messages">
            <thead>
                <tr>
                    ${
                        canSelect
                        && html`<td>${checkbox(
                            'Select all on this page',
                            messages.map(({ handle }) => handle),
                        )}</td>`
                    }
                    ${[first, ...others].map(({ title, kind }) => html`<th scope="col" class=${kind}>${title}</th>`)}
                </tr>
            </thead>
            <tbody>${messages.flatMap(line)}</tbody>
        </table></div>`;
}

/**
 * A message with its buttons. A peek cuts long bodies, and a read of a stream lacks some properties, so these are read again.
 * @param {Source & {message: ListedMessage}} props
 */
export function WholeMessage({ place, name, message }) {
    const { id, handle, bodyBytes } = message;
    const isInExchange = place === 'exchange';
    const where = place === 'mqtt' ? 'queue' : place;
    const request = isInExchange
        ? inHost('GET /v1/exchanges/{exchange}/messages/{handle}', { exchange: name, handle })
        : inHost('GET /v1/queues/{queue}/messages/{handle}', { queue: name, handle });
    const isIncomplete = (place === 'stream' || bodyBytes != null) && sizeOf(message) <= MAX_OPENED_BYTES;
    const { data, error } = useResource(isIncomplete && request, { isStill: true });
    const { body, bodyBase64 } = data?.messages[0] ?? message;
    const whole = { ...message, body, bodyBase64, bodyBytes: data ? undefined : bodyBytes };
    return html`
        <${Message} message=${whole} isInExchange=${isInExchange}>
            ${error?.code === 'no-such-message' && html`<${Badge} tone="warning">no longer in the ${where}<//>`}
            ${PLACES[place].actions
                .filter(({ applies }) => !applies || applies(whole))
                .map(
                    ({ label, kind = '', one }) => html`
                <${ActionButton} kind="quiet ${kind}" of="message ${id}" action=${() => one(name, message)}>${label}<//>`,
                )}
        <//>`;
}
