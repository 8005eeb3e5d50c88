// The parts of the queue page that only the queues of MQTT have.
import { ActionButton } from '../components/action.js';
import { Badge, Card, Facts, Loaded } from '../components/parts.js';
import { CursorPager, PAGE_SIZE, Table } from '../components/table.js';
import { api, inHost, send } from '../lib/api.js';
import { hostOption, raftmq } from '../lib/command.js';
import { bytes, count, OPEN_ENDED_MS, sessionEnd, time } from '../lib/format.js';
import { html, useState } from '../lib/preact.js';
import { useResource } from '../lib/resource.js';
import { route, setParameters } from '../lib/route.js';
import { useStore } from '../lib/store.js';
import { defineAction } from '../lib/submission.js';

const RETAINED = 'mqtt-retained';

/** @type {Column<Api.MqttFilterResponse>[]} */
const FILTER_COLUMNS = [
    {
        title: 'Filter',
        cell: ({ filter, noLocal, retainAsPublished }) => html`
            <code>${filter}</code>
            ${noLocal && html` <${Badge}>no local<//>`}${retainAsPublished && html` <${Badge}>retain as published<//>`}`,
    },
    { title: 'QoS', isNumber: true, cell: ({ qos }) => qos },
];

/** @param {{queue: Api.QueueResponse, session: NonNullable<Api.QueueResponse['session']>}} props */
export function Session({ queue: { ready, unacked = 0, bytes: size }, session }) {
    const { clientId, online, offlineSinceMs = 0, expiryMs, filters = [] } = session;
    const hasDeadline = !online && expiryMs > 0 && expiryMs !== OPEN_ENDED_MS;
    const end = hasDeadline ? time(offlineSinceMs + expiryMs) : sessionEnd(expiryMs);
    return html`
        <div class="pair">
            <${Card} title="MQTT session">
                <${Facts} facts=${[
                    ['Client id', clientId],
                    ['Client', online ? html`<${Badge} tone="good">online<//>` : `offline since ${time(offlineSinceMs)}`],
                    ['Backlog', `${count(ready + unacked, 'message')} (${bytes(size)})`],
                    ['Ends', end],
                ]} />
            <//>
            <${Card} title="Subscriptions">
                <${Table} rows=${filters} rowKey=${each => each.filter} columns=${FILTER_COLUMNS}
                    empty="The client has no subscription." />
            <//>
        </div>`;
}

/** @param {Api.RetainedMessageResponse} message */
function deleteRetained({ topic, handle }) {
    const host = hostOption();

    /** @param {string} of */
    const requestFor = of => api('DELETE /v1/queues/{queue}/messages/{handle}', { queue: RETAINED, handle: of, ...host });
    return defineAction({
        title: `Delete the retained message of ${topic}`,
        verb: 'Delete',
        loss: 'The message will be lost. New subscribers get nothing for this topic, and current subscribers are not told.',
        request: () => requestFor(handle),
        command: () => raftmq('message delete', [RETAINED, handle], host),

        // The device may have published again since the list was read.
        async send() {
            const { messages } = await send(api('GET /v1/retained', { filter: topic, from: topic, limit: 1, ...host }));
            return messages.length > 0 && send(requestFor(messages[0].handle));
        },
        done: removal => (removal ? `Deleted the retained message of ${topic}.` : `${topic} has no retained message any more.`),
    });
}

/** @type {Column<Api.RetainedMessageResponse>[]} */
const RETAINED_COLUMNS = [
    { title: 'Topic', cell: ({ topic }) => topic },
    {
        title: 'Payload',
        cell: ({ body }) => (body == null ? html`<span class="faint">binary</span>` : html`<code>${body}</code>`),
    },
    { title: 'Size', isNumber: true, cell: ({ bodyBytes }) => bytes(bodyBytes) },
    { title: 'Published', cell: ({ publishedMs }) => time(publishedMs) },
];

/** @param {Api.RetainedMessageResponse} message */
const deleteButton = message =>
    html`<${ActionButton} kind="quiet plain" of=${message.topic} action=${() => deleteRetained(message)}>Delete<//>`;

export function RetainedMessages() {
    const { filter, from } = useStore(route).parameters;
    const [text, setText] = useState(filter ?? '');
    const resource = useResource(inHost('GET /v1/retained', { filter, from, limit: PAGE_SIZE }));
    function submit(/** @type {Event} */ event) {
        event.preventDefault();
        setParameters({ filter: text, from: '' });
    }

    const search = html`
        <form class="buttons" onSubmit=${submit}>
            <input type="search" aria-label="Topic filter" placeholder="Topic filter, such as home/+/#" value=${text}
                autocapitalize="off" spellcheck=${false} onInput=${event => setText(event.target.value)} />
            <button>Search</button>
        </form>`;
    return html`
        <${Card} title="Retained messages" hint="One message for each topic. The filter # omits topics that begin with $."
            buttons=${search}>
            <${Loaded} resource=${resource}>
                ${({ messages, next }) => html`
                    <${Table} rows=${messages} rowKey=${each => each.topic} columns=${RETAINED_COLUMNS} buttons=${deleteButton}
                        empty=${next ? 'None of these topics matches. Press Next to search further.' : 'No topic matches.'} />
                    <${CursorPager} next=${next} />`}
            <//>
        <//>`;
}
