import { ActionButton } from '../components/action.js';
import { ClientErrors } from '../components/client-errors.js';
import { Badge, Card, Count, Empty, Facts, Heading, Loaded } from '../components/parts.js';
import { Pager, Search, Table, useListParameters } from '../components/table.js';
import { api } from '../lib/api.js';
import { raftmq } from '../lib/command.js';
import { count, duration, number, rate, sessionEnd, time } from '../lib/format.js';
import { hasRole } from '../lib/login.js';
import { html } from '../lib/preact.js';
import { useResource } from '../lib/resource.js';
import { link, route } from '../lib/route.js';
import { defineAction } from '../lib/submission.js';

// The route does not page further.
const MAX_LISTED = 1_000;
const MAX_CHANNELS = 4;
const MAX_QUEUES = 3;

/** @param {Api.ConnectionReport} connection */
const nameOf = ({ clientName, product, id }) => clientName || product || id;

/** @param {Api.ConnectionReport} connection */
const kindOf = ({ mqtt, protocol, channelCount }) => (mqtt ? protocol : `${protocol}, ${count(channelCount, 'channel')}`);

/** @param {number[]} channels */
const listOf = channels => channels.slice(0, MAX_CHANNELS).join(', ') + (channels.length > MAX_CHANNELS ? ', …' : '');

/** @param {Pick<Api.ConnectionReport, 'queues' | 'vhost'>} connection */
const queuesOf = ({ queues = [], vhost }, max = Infinity) =>
    queues.length > 0
    && html`
    ${queues
        .slice(0, max)
        .map(
            (queue, index) => html`${index > 0 && ', '}<a href=${link('queues', queue, { vhost })}>${queue}</a>`,
        )}${queues.length > max && ', …'}`;

/** @param {Maybe<number>} value @param {string} what */
const rateOf = (value, what) => html`<p class=${value ? '' : 'faint'}>${rate(value)} ${what}</p>`;

/** @type {Column<Api.ConnectionReport>[]} */
const COLUMNS = [
    {
        title: 'Client',
        sort: 'name',
        cell: each => html`
            <a href=${link('connections', each.id)}>${nameOf(each)}</a> ${each.tls && html`<${Badge} tone="good">TLS<//>`}
            ${each.blocked && html`<${Badge} tone="critical">blocked<//>`}
            ${each.withoutConfirms && html`<${Badge} tone="warning">without confirms<//>`}
            ${Boolean(each.uncommitted) && html`<${Badge} tone="accent">${number(each.uncommitted)} uncommitted<//>`}
            <p class="hint">${each.address} to node ${each.node}</p>
            <p class="hint">${kindOf(each)}, since ${time(each.connectedMs)}</p>`,
    },
    {
        title: 'User',
        sort: 'user',
        cell: ({ user, person, vhost }) => html`${user}${person && ` (${person})`}<p class="hint">in ${vhost}</p>`,
    },
    {
        title: 'Consumers',
        sort: 'consumers',
        isMinor: ({ consumers }) => !consumers,
        cell: each =>
            each.mqtt
                ? html`<a href=${link('queues', each.mqtt.queue, { vhost: each.vhost })}>Session</a>`
                : html`<${Count} value=${each.consumers} /><p class="hint">${queuesOf(each, MAX_QUEUES)}</p>`,
    },
    {
        title: 'Unacked',
        sort: 'unacked',
        isNumber: true,
        isMinor: ({ unacked }) => !unacked,
        cell: ({ unacked, mqtt }) => html`<${Count} value=${mqtt ? null : unacked} />`,
    },
    {
        title: 'Per second',
        sort: 'rate',
        isMinor: each => !each.publishRate && !each.deliveryRate,
        isNumber: true,
        cell: each => html`${rateOf(each.publishRate, 'published')}${rateOf(each.deliveryRate, 'delivered')}`,
    },
];

/** @param {Api.ConnectionReport} connection */
const close = connection =>
    defineAction({
        title: `Close the connection of ${nameOf(connection)}`,
        verb: 'Close connection',
        loss: connection.mqtt
            ? "The client's will is published. A session without an expiry will be lost. Most clients reconnect."
            : `This closes ${count(connection.channelCount, 'channel')} and cancels `
              + `${count(connection.consumers, 'consumer')}. The connection's exclusive queues will be lost. `
              + 'Its unacked messages are requeued. Most clients reconnect.',
        request: () => api('DELETE /v1/connections/{connection}', { connection: connection.id }),
        command: () => raftmq('connection close', [connection.id]),
        done: () => 'Closed the connection.',
    });

/** @param {Api.ConnectionReport} connection */
const closeChannel = connection =>
    defineAction({
        title: `Close a channel of ${nameOf(connection)}`,
        verb: 'Close channel',
        loss:
            'The consumers of the channel are cancelled, and its unacked messages are requeued. The connection stays open. '
            + 'Most clients do not open the channel again.',
        fields: [
            {
                id: 'channel',
                label: 'Channel',
                kind: 'number',
                value: connection.channels[0],
                isRequired: true,
                hint: `Open channels: ${listOf(connection.channels)}`,
            },
        ],
        request: ({ channel = 0 }) =>
            api('DELETE /v1/connections/{connection}/channels/{channel}', { connection: connection.id, channel }),
        command: ({ channel = 0 }) => raftmq('connection close', [connection.id], { channel }),
        done: () => 'Closed the channel.',
    });

/** @param {Api.ConnectionReport} each */
const buttonsOf = (each, kind = 'quiet plain') => html`
    ${
        each.channelCount > 0
        && html`
        <${ActionButton} kind=${kind} of="of ${nameOf(each)}" action=${() => closeChannel(each)}>Close channel<//>`
    }
    <${ActionButton} kind=${kind} of=${nameOf(each)} action=${() => close(each)}>Close<//>`;

export function ConnectionsPage() {
    const { search, sort = 'name', ...page } = useListParameters();
    const field = /** @type {'name' | 'user' | 'consumers' | 'unacked' | 'rate'} */ (sort);
    const resource = useResource(api('GET /v1/connections', { search, sort: field, ...page }));
    const total = resource.data?.total ?? 0;
    const hint =
        total > MAX_LISTED
            ? `The first ${number(MAX_LISTED)} of ${number(total)}. Search or sort to find the others.`
            : 'The connections to all nodes.';
    return html`
        <${Heading} title="Connections"><${Search} label="Search clients and users" /><//>
        <${ClientErrors} search=${search} showsAll=${route.value.parameters.errors === 'all'} />
        <${Card} title="Clients" hint=${hint}>
            <${Loaded} resource=${resource}>
                ${({ connections, unreachable }) => html`
                    ${unreachable.map(
                        node => html`
                        <p class="note warning">Node ${node} does not respond. Its clients are not listed.</p>`,
                    )}
                    <${Table} rows=${connections} rowKey=${each => each.id}
                        columns=${COLUMNS} buttons=${hasRole('operator') && buttonsOf}
                        empty=${search ? `No connection matches "${search}".` : 'No AMQP or MQTT client is connected.'} />
                    <${Pager} total=${Math.min(total, MAX_LISTED)} />`}
            <//>
        <//>`;
}

/** @type {Column<Management.Channel>[]} */
const CHANNEL_COLUMNS = [
    { title: 'Channel', cell: channel => channel.number },
    { title: 'Mode', cell: ({ confirm, transactional }) => (confirm ? 'confirms' : transactional ? 'transactions' : 'plain') },
    { title: 'Consumers', isNumber: true, cell: channel => html`<${Count} value=${channel.consumer_count} />` },
    { title: 'Unacked', isNumber: true, cell: channel => html`<${Count} value=${channel.messages_unacknowledged} />` },
    { title: 'Uncommitted', isNumber: true, cell: channel => html`<${Count} value=${channel.messages_uncommitted} />` },
    { title: 'Uncommitted acks', isNumber: true, cell: channel => html`<${Count} value=${channel.acks_uncommitted} />` },
    { title: 'Prefetch', isNumber: true, cell: ({ prefetch_count: prefetch }) => (prefetch ? number(prefetch) : 'unlimited') },
];

/** The address names the connection by its id or by its session. */
export function ConnectionPage() {
    const { name } = route.value;
    const resource = useResource(api('GET /v1/connections', { search: name, limit: MAX_LISTED }));
    const found = resource.data?.connections.find(({ id, session }) => id === name || session === name);
    const missing = (/** @type {Api.ConnectionList} */ { unreachable }) =>
        html`<${Empty}>The connection is closed${unreachable.length > 0 && ', or its node does not respond'}.<//>`;
    return html`
        <a class="back" href=${link('connections')}>All connections</a>
        <${Heading} title=${found ? nameOf(found) : name}>${found && hasRole('operator') && buttonsOf(found, 'risky')}<//>
        <${Loaded} resource=${resource}>${data => (found ? html`<${Details} ...${found} />` : missing(data))}<//>`;
}

/** @param {Api.ConnectionReport} connection */
const Details = ({
    name,
    address,
    product,
    protocol,
    containerId,
    user,
    person,
    vhost,
    node,
    session,
    tls,
    connectedMs,
    queues,
    mqtt,
    ...rates
}) => html`
    <${Card} title="Client">
        <${Facts} facts=${[
            ['Address', address],
            ['Library', product],
            ['Protocol', protocol],
            ['Container id', containerId],
            ['User', user],
            ['Person', person],
            ['Virtual host', vhost],
            ['Node', node],
            ['Session', session],
            ['TLS', tls ? 'yes' : 'no'],
            ['Connected', time(connectedMs)],
            ['Consumes from', queuesOf({ queues, vhost }) || null],
            ['Published/s', rate(rates.publishRate)],
            ['Delivered/s', rate(rates.deliveryRate)],
        ]} />
    <//>
    ${mqtt ? html`<${Mqtt} mqtt=${mqtt} vhost=${vhost} />` : html`<${Channels} name=${name} protocol=${protocol} />`}`;

/** @param {Api.WillReport} will */
const willOf = ({ topic, qos, retain, delaySeconds }) =>
    [topic, `QoS ${qos}`, retain && 'retained', delaySeconds > 0 && `after ${duration(1000 * delaySeconds)}`]
        .filter(Boolean)
        .join(', ');

/** @param {{mqtt: Api.MqttClientReport, vhost: string}} props */
const Mqtt = ({ mqtt: { clientId, version, queue, keepAliveSeconds, cleanStart, sessionExpiryMs, will }, vhost }) => html`
    <${Card} title="MQTT">
        <${Facts} facts=${[
            ['Client id', html`<a href=${link('queues', queue, { vhost })}>${clientId}</a>`],
            ['Version', version],
            ['Keep-alive', keepAliveSeconds ? `${number(keepAliveSeconds)} s` : 'none'],
            ['Clean start', cleanStart ? 'yes' : 'no'],
            ['Session ends', sessionEnd(sessionExpiryMs)],
            ['Will', will ? willOf(will) : 'none'],
        ]} />
    <//>`;

/**
 * In AMQP 1.0, each link has its own credit, and a channel has no prefetch.
 * @param {string} [protocol]
 */
const columnsOf = protocol => CHANNEL_COLUMNS.filter(({ title }) => protocol !== 'AMQP 1.0' || title !== 'Prefetch');

/** @param {{name: string, protocol?: string}} props */
const Channels = ({ name, protocol }) => html`
    <${Card} title="Channels">
        <${Loaded} resource=${useResource(api('GET /api/connections/{name}/channels', { name }))}>
            ${channels => html`
                <${Table} rows=${channels} rowKey=${each => each.number} columns=${columnsOf(protocol)}
                    empty="No channel is open." />`}
        <//>
    <//>`;
