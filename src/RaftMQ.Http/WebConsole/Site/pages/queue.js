import { bind } from '../actions/exchanges.js';
import { publishToQueue, receiveOne } from '../actions/messages.js';
import { settingsOf } from '../actions/queue-settings.js';
import { changeQueue, deleteQueue, messagesOf, pauseQueue, purgeQueue, removeOverride } from '../actions/queues.js';
import { ActionButton } from '../components/action.js';
import { Bindings } from '../components/bindings.js';
import { Diagnosis } from '../components/diagnosis.js';
import { RecentDrops } from '../components/drops.js';
import { History } from '../components/events.js';
import { Badge, Card, Count, Facts, Heading, Loaded, QueueLink } from '../components/parts.js';
import { Table } from '../components/table.js';
import { Traffic } from '../components/traffic.js';
import { inHost } from '../lib/api.js';
import { bytes, count, number } from '../lib/format.js';
import { live } from '../lib/live.js';
import { hasRole } from '../lib/login.js';
import { html } from '../lib/preact.js';
import { useResource } from '../lib/resource.js';
import { link, route } from '../lib/route.js';
import { useStore } from '../lib/store.js';
import { RetainedMessages, Session } from './mqtt.js';
import { BlockingMessages, QueueMessages } from './queue-messages.js';

export function QueuePage() {
    const { name } = useStore(route);
    const { queueHistory } = useStore(live);
    const resource = useResource(inHost('GET /v1/queues/{queue}', { queue: name, diagnose: true }));
    const history = useResource(inHost('GET /v1/queues/{queue}/history', { queue: name }), { refreshMs: 5_000 });
    return html`
        ${
            resource.data?.session
                ? html`<a class="back" href=${link('queues', '', { sessions: 'only' })}>All MQTT sessions</a>`
                : html`<a class="back" href=${link('queues')}>All queues</a>`
        }
        <${Heading} title=${name}>${resource.data && html`<${Buttons} ...${resource.data} />`}<//>
        ${resource.data && html`<${Diagnosis} queue=${resource.data} />`}
        <${Loaded} resource=${resource}>
            ${queue => html`
                ${queue.session && html`<${Session} queue=${queue} session=${queue.session} />`}
                ${queue.role === 'retained' && hasRole('admin') && html`<${RetainedMessages} />`}
                ${queue.role !== 'retained' && html`<${QueueMessages} queue=${queue} />`}
                ${Boolean(queue.blocked) && html`<${BlockingMessages} name=${name} />`}
                <${Traffic} key=${queue.type} points=${queueHistory} of=${queue.type === 'stream' ? 'stream' : 'queue'}
                    events=${history.data?.events} />`}
        <//>
        <${RecentDrops} queue=${name} />
        <${History} resource=${history} />
        ${
            resource.data
            && html`
            ${resource.data.type === 'stream' && html`<${Stream} ...${resource.data} />`}
            ${!resource.data.role && html`<div class="pair"><${Consumers} name=${name} /><${QueueBindings} name=${name} /></div>`}
            ${resource.data.role && resource.data.consumers > 0 && html`<${Consumers} name=${name} />`}
            <div class="pair"><${Settings} queue=${resource.data} /><${Totals} queue=${resource.data} /></div>`
        }`;
}

/**
 * The queues of MQTT can only be purged and deleted, and a shared subscription not even that.
 * @param {Api.QueueResponse} queue
 */
function Buttons({ queue: name, type, role, paused, session }) {
    const isQueue = !role && type !== 'stream';
    const mayRemove = role === 'retained' ? hasRole('admin') : role !== 'shared-subscription';
    return html`
        ${!role && html`<${ActionButton} kind="primary" action=${() => publishToQueue(name)}>Publish<//>`}
        ${isQueue && html`<${ActionButton} action=${() => receiveOne(name)}>Receive one<//>`}
        ${isQueue && !paused && html`<${ActionButton} action=${() => pauseQueue(name)}>Pause deliveries<//>`}
        ${mayRemove && html`<${ActionButton} kind="risky" action=${() => purgeQueue(name)}>Purge<//>`}
        ${mayRemove && html`<${ActionButton} kind="risky" action=${() => deleteQueue(name, session?.clientId)}>Delete<//>`}`;
}

const MAX_READERS = 100;

/** @param {Api.QueueResponse} queue */
function Stream({ stored = 0, firstOffset, nextOffset, offsets = [] }) {
    const missed = (/** @type {number} */ lag) =>
        lag > stored && html` <${Badge} tone="warning">${number(lag - stored)} removed unread<//>`;

    /** @type {Column<Api.OffsetResponse>[]} */
    const columns = [
        { title: 'Reader', cell: ({ reader, lag }) => html`${reader}${missed(lag)}` },
        { title: 'Offset', isNumber: true, cell: ({ offset }) => number(offset) },
        { title: 'Lag', isNumber: true, cell: ({ lag }) => html`<${Count} value=${lag} />` },
    ];
    const more = offsets.length === MAX_READERS ? ` The first ${MAX_READERS} readers are shown.` : '';
    return html`
        <${Card} title="Stream" hint="First offset ${number(firstOffset)}, next offset ${number(nextOffset)}.${more}">
            <${Table} rows=${offsets} rowKey=${row => row.reader} columns=${columns} empty="No reader has stored an offset." />
        <//>`;
}

const WITHOUT_ACKS = 'A message leaves the queue when it is sent. If the client crashes, the message is lost.';

/**
 * A consumer of AMQP 1.0 has credit instead of a prefetch. Only its node knows that, and also names the client.
 * @param {Api.ConsumerResponse} consumer
 */
function prefetchOf({ prefetch, credit, client, autoAck }) {
    if (typeof credit === 'number') {
        return `credit ${number(credit)}`;
    }

    if (prefetch) {
        return number(prefetch);
    }

    return client && !autoAck ? 'unlimited' : '–';
}

/** @type {Column<Api.ConsumerResponse>[]} */
const CONSUMER_COLUMNS = [
    {
        title: 'Client',
        cell: ({ session, client = session, state, exclusive, autoAck }) => html`
            ${hasRole('monitor') ? html`<a href=${link('connections', session)}>${client}</a>` : client}
            ${state !== 'subscribed' && html` <${Badge}>cancelled<//>`}
            ${exclusive && html` <${Badge}>exclusive<//>`}
            ${autoAck && html` <span title=${WITHOUT_ACKS}><${Badge} tone="warning">without acks<//></span>`}`,
    },
    { title: 'Node', isNumber: true, cell: ({ node }) => node },
    { title: 'Unacked', isNumber: true, cell: ({ unacked, autoAck }) => html`<${Count} value=${autoAck ? null : unacked} />` },
    { title: 'Prefetch', isNumber: true, cell: prefetchOf },
];

/** @param {{name: string}} props */
function Consumers({ name }) {
    const resource = useResource(inHost('GET /v1/queues/{queue}/consumers', { queue: name, limit: 20, clients: true }));
    const { consumers = [], total = 0 } = resource.data ?? {};
    const shown = total > consumers.length ? ` The first ${consumers.length} of ${number(total)} are shown.` : '';
    return html`
        <${Card} title="Consumers" hint=${total > 1 && `Each message goes to only one consumer.${shown}`}>
            <${Loaded} resource=${resource}>
                ${() => html`
                    <${Table} rows=${consumers} rowKey=${consumer => consumer.id} columns=${CONSUMER_COLUMNS}
                        empty="No AMQP client is subscribed. Clients that receive over HTTP are not listed." />`}
            <//>
        <//>`;
}

/** @param {{name: string}} props */
function QueueBindings({ name }) {
    const resource = useResource(inHost('GET /v1/queues/{queue}/bindings', { queue: name }));
    const total = resource.data?.bindings.length ?? 0;
    return html`
        <${Card} title="Bindings" hint=${total > 20 && `The first 20 of ${number(total)}. The Exchanges page lists all.`}
            buttons=${html`<${ActionButton} action=${() => bind({ queue: name })}>Add binding<//>`}>
            <${Loaded} resource=${resource}>
                ${({ bindings }) => html`
                    <${Bindings} bindings=${bindings.slice(0, 20)}
                        empty="No bindings. The queue gets only messages that are published directly to it." />`}
            <//>
        <//>`;
}

/** @param {{queue: DiagnosedQueue}} props */
function Settings({ queue }) {
    const { origins = {} } = queue.diagnosis;
    const shown = settingsOf(queue.type).filter(({ id }, index) => index < 4 || id in origins);
    const isOverridden = (/** @type {SettingName} */ id) => !queue.role && id in (queue.overrides ?? {}) && id in origins;
    const settingText = (/** @type {Setting} */ { id, format = String, unset = 'none' }, value = queue.settings[id]) =>
        value == null ? unset : id === 'deadLetterQueue' ? html`<${QueueLink} name=${String(value)} />` : format(value);
    const factOf = (/** @type {Setting} */ setting) => [
        setting.label,
        html`${settingText(setting)} <${Badge} tone=${origins[setting.id] && 'accent'}>${origins[setting.id] ?? 'default'}<//>
            ${
                isOverridden(setting.id)
                && html`
                <${ActionButton} kind="quiet" of=${setting.label}
                    action=${() => removeOverride(queue.queue, setting)}>Unset<//>`
            }`,
    ];
    const policy = (/** @type {Maybe<string>} */ name) => name && html`<a href=${link('policies')}>${name}</a>`;
    const policies = [
        ['Policy', policy(queue.policy)],
        ['Operator policy', policy(queue.operatorPolicy)],
    ].slice(0, queue.operatorPolicy ? 2 : 1);
    return html`
        <${Card} title="Settings" hint="The badge says where a value comes from."
            buttons=${!queue.role && html`<${ActionButton} action=${() => changeQueue(queue)}>Change settings<//>`}>
            <${Facts} facts=${[['Type', queue.type], ...shown.map(factOf), ...policies]} />
        <//>`;
}

/**
 * The books of the queue. A row of messages that have left is shown only if there are any.
 * @param {{queue: DiagnosedQueue}} props
 */
function Totals({ queue }) {
    const { refused = 0, deliveredWithoutAck = 0 } = queue.diagnosis;
    const ifAny = (/** @type {Maybe<number>} */ value) => (value ? number(value) : null);
    return html`
        <${Card} title="Where the messages went"
            hint="Counted since the queue was created. The other numbers add up to Published.">
            <${Facts} facts=${[
                ['Published', html`<strong>${number(queue.published)}</strong>`],
                ['Still in the queue', `${number(messagesOf(queue))} (${bytes(queue.bytes)})`],
                ['Acked', queue.type === 'stream' ? null : number((queue.acked ?? 0) - deliveredWithoutAck)],
                ['Delivered without ack', ifAny(deliveredWithoutAck)],
                ['Dead-lettered', ifAny(queue.deadLettered)],
                ['Moved to another queue', ifAny(queue.moved)],
                ['Dropped: expired', ifAny(queue.expired)],
                ['Dropped: over the limit', ifAny(queue.overLimit)],
                ['Dropped: rejected', ifAny(queue.rejected)],
                ['Purged', ifAny(queue.purged)],
                ['Deleted', ifAny(queue.deleted)],
                ['Removed by retention', ifAny(queue.removedByRetention)],
            ]} />
            ${refused > 0 && html`<p class="note">The full queue has also refused ${count(refused, 'message')}.</p>`}
        <//>`;
}
