import { bind } from '../actions/exchanges.js';
import { publishToQueue, receiveOne } from '../actions/messages.js';
import { settingsOf } from '../actions/queue-settings.js';
import { changeQueue, deleteQueue, pauseQueue, purgeQueue, removeOverride } from '../actions/queues.js';
import { ActionButton } from '../components/action.js';
import { Bindings } from '../components/bindings.js';
import { Diagnosis } from '../components/diagnosis.js';
import { Badge, Card, Count, Facts, Heading, Loaded, QueueLink } from '../components/parts.js';
import { Problems } from '../components/problems.js';
import { Table } from '../components/table.js';
import { Traffic } from '../components/traffic.js';
import { inHost } from '../lib/api.js';
import { bytes, number } from '../lib/format.js';
import { live } from '../lib/live.js';
import { hasRole } from '../lib/login.js';
import { html } from '../lib/preact.js';
import { useResource } from '../lib/resource.js';
import { link, route } from '../lib/route.js';
import { useStore } from '../lib/store.js';
import { BlockingMessages, QueueMessages } from './queue-messages.js';

/**
 * The page leaves out a warning of the overview that the diagnosis repeats.
 * @type {Record<string, Api.QueueDiagnosis['state']>}
 */
const SAME_STATE = { 'queue-full': 'full', 'stalled-consumer': 'at-prefetch' };

export function QueuePage() {
    const { name, vhost } = useStore(route);
    const { overview, queueHistory } = useStore(live);
    const resource = useResource(inHost('GET /v1/queues/{queue}', { queue: name, diagnose: true }));
    const problems = (overview?.problems ?? []).filter(problem => problem.queue === name && problem.vhost === vhost
        && (SAME_STATE[problem.code] ?? problem.code) !== resource.data?.diagnosis.state);
    return html`
        <a class="back" href=${link('queues')}>All queues</a>
        <${Heading} title=${name}>
            ${resource.data && html`
                <${ActionButton} kind="primary" action=${() => publishToQueue(name)}>Publish<//>
                ${resource.data.type !== 'stream' && html`<${ActionButton} action=${() => receiveOne(name)}>Receive one<//>`}
                ${resource.data.type !== 'stream' && !resource.data.paused && html`
                    <${ActionButton} action=${() => pauseQueue(name)}>Pause deliveries<//>`}
                <${ActionButton} kind="risky" action=${() => purgeQueue(name)}>Purge<//>
                <${ActionButton} kind="risky" action=${() => deleteQueue(name)}>Delete<//>`}
        <//>
        ${resource.data && html`<${Diagnosis} queue=${resource.data} />`}
        ${problems.length > 0 && html`<div class="card"><${Problems} problems=${problems} /></div>`}
        <${Loaded} resource=${resource}>
            ${queue => html`
                <${Traffic} points=${queueHistory} />
                ${queue.blocked > 0 && html`<${BlockingMessages} name=${name} />`}
                ${queue.type === 'stream' && html`<${Stream} ...${queue} />`}
                <div class="pair"><${Consumers} name=${name} /><${QueueBindings} name=${name} /></div>
                <${QueueMessages} queue=${queue} />
                <div class="pair"><${Settings} queue=${queue} /><${Totals} queue=${queue} /></div>`}
        <//>`;
}

const MAX_READERS = 100;

/** @param {Api.QueueResponse} queue */
function Stream({ ready, firstOffset, nextOffset, offsets }) {
    const missed = (/** @type {number} */ lag) =>
        lag > ready && html` <${Badge} tone="warning">${number(lag - ready)} removed unread<//>`;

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

/** @type {Column<Api.ConsumerResponse>[]} */
const CONSUMER_COLUMNS = [
    {
        title: 'Client',
        cell: ({ session, client = session, state, exclusive }) => html`
            ${hasRole('monitor') ? html`<a href=${link('connections', session)}>${client}</a>` : client}
            ${state !== 'subscribed' && html` <${Badge}>cancelled<//>`}
            ${exclusive && html` <${Badge}>exclusive<//>`}`,
    },
    { title: 'Node', isNumber: true, cell: ({ node }) => node },
    { title: 'Unacked', isNumber: true, cell: ({ held }) => html`<${Count} value=${held} />` },
    { title: 'Prefetch', isNumber: true, cell: ({ prefetch }) => (prefetch ? number(prefetch) : 'unlimited') },
];

/** @param {{name: string}} props */
function Consumers({ name }) {
    const resource = useResource(inHost('GET /v1/queues/{queue}/consumers', { queue: name, limit: 20, clients: true }));
    const { consumers = [], total } = resource.data ?? {};
    return html`
        <${Card} title="Consumers" hint=${total > consumers.length && `The first ${consumers.length} of ${number(total)}.`}>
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
    const total = resource.data?.bindings.length;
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

/** @param {{queue: Api.QueueResponse}} props */
function Settings({ queue }) {
    const { origins } = queue.diagnosis;
    const shown = settingsOf(queue.type).filter(({ id }, index) => index < 4 || id in origins);
    const isOverridden = (/** @type {SettingName} */ id) => id in (queue.overrides ?? {}) && id in origins;
    const settingText = (/** @type {Setting} */ { id, format = String, unset = 'none' }, value = queue.settings[id]) =>
        (value == null ? unset : id === 'deadLetterQueue' ? html`<${QueueLink} name=${String(value)} />` : format(value));
    const factOf = (/** @type {Setting} */ setting) => [
        setting.label,
        html`${settingText(setting)} <${Badge} tone=${origins[setting.id] && 'accent'}>${origins[setting.id] ?? 'default'}<//>
            ${isOverridden(setting.id) && html`
                <${ActionButton} kind="quiet" of=${setting.label}
                    action=${() => removeOverride(queue.queue, setting)}>Unset<//>`}`,
    ];
    const policy = (/** @type {string} */ name) => name && html`<a href=${link('policies')}>${name}</a>`;
    const policies = [['Policy', policy(queue.policy)], ['Operator policy', policy(queue.operatorPolicy)]]
        .slice(0, queue.operatorPolicy ? 2 : 1);
    return html`
        <${Card} title="Settings" hint="The badge says where a value comes from. Change settings explains each setting."
            buttons=${html`<${ActionButton} action=${() => changeQueue(queue)}>Change settings<//>`}>
            <${Facts} facts=${[['Type', queue.type], ...shown.map(factOf), ...policies]} />
        <//>`;
}

/** @param {{queue: Api.QueueResponse}} props */
const Totals = ({ queue }) => html`
    <${Card} title="Totals" hint="Since the queue was created.">
        <${Facts} facts=${[
            ['Published', number(queue.published)],
            ['Acked', number(queue.accepted)],
            ['Expired', number(queue.expired)],
            ['Dropped', number(queue.dropped)],
            ['Dead-lettered or moved', number(queue.moved)],
            ['Refused publishes (this node only)', number(queue.diagnosis.refused)],
            ['Size now', bytes(queue.bytes)],
        ]} />
    <//>`;
