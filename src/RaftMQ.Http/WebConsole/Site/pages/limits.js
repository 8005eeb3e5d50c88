import { ActionButton } from '../components/action.js';
import { Card, Heading, Loaded, Meter } from '../components/parts.js';
import { Table } from '../components/table.js';
import { api } from '../lib/api.js';
import { raftmq } from '../lib/command.js';
import { bytes, duration, number } from '../lib/format.js';
import { hasRole } from '../lib/login.js';
import { html } from '../lib/preact.js';
import { useResource } from '../lib/resource.js';
import { link, route } from '../lib/route.js';
import { defineAction } from '../lib/submission.js';
import { kindOf } from '../lib/units.js';

/** @typedef {With<Partial<Api.LimitReport>, 'name'>} Limit */
/** @typedef {keyof Api.ClusterLimitValues} ClusterLimit */
/** @typedef {ClusterLimit | keyof Api.VirtualHostLimitChanges | keyof Api.UserLimitChanges} LimitName */

/** @type {Record<string, string>} */
const MEANINGS = /** @satisfies {{[Name in LimitName | `${string}.${string}`]?: string}} */ ({
    maxQueues: 'Queues',
    maxMessageBytes: 'Size of one message',
    maxMessages: 'Messages in all queues',
    maxBytes: 'Size of all messages',
    maxKeys: 'Idempotency keys',
    idempotencyKeyWindowMs: 'How long an idempotency key is remembered',
    trashMs: 'How long the trash keeps messages (0 turns it off and empties it)',
    maxExchanges: 'Exchanges',
    maxBindings: 'Bindings',
    maxConsumers: 'AMQP consumers',
    maxPolicies: 'Policies',
    maxDeduplicationIds: 'Deduplication ids',
    maxIdempotencyKeys: 'Idempotency keys',
    maxMemoryBytes: 'Memory for queues',
    maxOffsets: 'Stored offsets',
    maxConnections: 'AMQP connections',
    maxChannels: 'AMQP channels',
    maxWorkPerRequest: 'Steps that one request may take to route and store messages',
    'budgets.memoryBytes': 'Memory for queues',
    'budgets.diskBytes': 'Data folder',
    'budgets.maxRequests': 'Requests in progress',
    'budgets.maxRequestBytes': 'Size of the requests in progress',
    'budgets.maxUncommittedEntries': 'Uncommitted log entries',
    'budgets.maxUncommittedBytes': 'Size of the uncommitted log entries',
    'budgets.maxConnections': 'Connections',
    'security.maxConnectionsPerAddress': 'Connections from one address',
    'fixed.maxPolicies': 'Policies',
    'fixed.maxOffsets': 'Stored offsets',
    'fixed.maxChannels': 'AMQP channels',
    'fixed.maxHandshakes': 'Connections without a login',
    'fixed.handshakeBytes': 'Memory for large handshakes',
    'fixed.exemptBytes': 'Space for consumers on a full disk',
    'fixed.diskShareBytes': 'Share of the disk',
    'fixed.exemptWills': 'Wills beyond a limit of messages',
    'budgets.clientBytes': 'Memory for clients',
});

/** @param {string} name */
const meaningOf = name => MEANINGS[name.replace(/^(vhost|user)\./, '')];

/** @param {string} name */
const formatOf = name => ({ duration, size: bytes, number })[kindOf(name)];

/** @type {Column<Limit>[]} */
const COLUMNS = [
    {
        title: 'Limit',
        cell: ({ name, scope }) => html`${meaningOf(name)}${scope && ` (${scope})`} <code class="faint">${name}</code>`,
    },
    { title: 'Used', cell: ({ name, used, limit }) => html`${formatOf(name)(used)}<${Meter} used=${used} limit=${limit} />` },
    { title: 'Allowed', isNumber: true, cell: ({ name, limit }) => (limit == null ? 'unlimited' : formatOf(name)(limit)) },
];

const EFFECT = 'The limit applies on all nodes at once. The preview says what it does to the present messages.';

/** @param {Limit} limit */
const change = ({ name, limit }) =>
    defineAction({
        title: `Change ${name}`,
        verb: 'Save',
        text: EFFECT,
        previews: true,
        mayErase: true,
        fields: [
            {
                id: /** @type {ClusterLimit} */ (name),
                label: MEANINGS[name] ?? name,
                kind: kindOf(name),
                value: limit,
                isRequired: true,
                isWide: true,
            },
        ],
        request: body => api('PATCH /v1/cluster/limits', {}, body),
        command: values => raftmq('cluster limits', [], { set: `${name}=${Object.values(values)[0] ?? ''}` }),
        done: limits => `Changed ${name} to ${formatOf(name)(limits[/** @type {ClusterLimit} */ (name)])}.`,
    });

/** @param {Limit} limit */
const buttonsOf = limit => html`<${ActionButton} kind="quiet" of=${limit.name} action=${() => change(limit)}>Change<//>`;

export function LimitsPage() {
    const limits = useResource(api('GET /v1/cluster/limits'));
    const node = useResource(hasRole('monitor') && api('GET /v1/node'));
    const usedOf = (/** @type {string} */ name) => node.data?.limits.find(limit => limit.name === `limits.${name}`)?.used;
    return html`
        <${Heading} title="Limits" />
        <${Card} title="Cluster limits" hint="A request beyond a limit is refused and has no effect.">
            <${Loaded} resource=${limits}>
                ${data => html`
                    <${Table} rows=${Object.entries(data).map(([name, limit]) => ({ name, limit, used: usedOf(name) }))}
                        rowKey=${limit => limit.name} columns=${COLUMNS} buttons=${hasRole('operator') && buttonsOf} />`}
            <//>
        <//>
        ${
            hasRole('monitor')
            && html`
            <${Card} title="Limits of this node" hint="To change them, edit the configuration of the node and restart it.">
                <${Loaded} resource=${node}>
                    ${data => html`
                        <${Table} rows=${data.limits.filter(limit => !limit.name.startsWith('limits.'))}
                            rowKey=${limit => `${limit.name} ${limit.scope}`} columns=${COLUMNS} />`}
                <//>
            <//>`
        }`;
}

export function VirtualHostLimitsPage() {
    const vhost = route.value.name;
    return html`
        <${TenantLimits} kind="vhost" back="All virtual hosts" get=${api('GET /v1/vhosts/{vhost}/limits', { vhost })}
            patch=${body => api('PATCH /v1/vhosts/{vhost}/limits', { vhost }, body)} />`;
}

export function UserLimitsPage() {
    const user = route.value.name;
    return html`
        <${TenantLimits} kind="user" back="All users" get=${api('GET /v1/users/{user}/limits', { user })}
            patch=${body => api('PATCH /v1/users/{user}/limits', { user }, body)} />`;
}

/** @type {Column<Api.LimitUsageResponse>} */
const SHARE = { title: 'Fair share of the cluster', isNumber: true, cell: ({ name, share }) => formatOf(name)(share) };

/**
 * `kind` is the word for the tenant in addresses and commands.
 * @param {{kind: string, back: string, get: ApiRequest<{limits: Api.LimitUsageResponse[]}>,
 *     patch: (body: {}) => ApiRequest}} props
 */
function TenantLimits({ kind, back, get, patch }) {
    const tenant = route.value.name;
    const changeOwn = (/** @type {Limit} */ { name, limit }) =>
        defineAction({
            title: `Change ${name} of ${tenant}`,
            verb: 'Save',
            previews: true,
            mayErase: true,
            text: EFFECT,
            fields: [{ id: 'value', label: 'Allowed', kind: kindOf(name), value: limit, placeholder: 'unlimited', isWide: true }],
            request: ({ value = null }) => patch({ [name]: value }),
            command: ({ value = 'none' }) => raftmq(`${kind} limits`, [tenant], { set: `${name}=${value}` }),
            done: () => `Changed ${name}.`,
        });
    const buttons = (/** @type {Limit} */ limit) =>
        html`<${ActionButton} kind="quiet" of=${limit.name} action=${() => changeOwn(limit)}>Change<//>`;
    return html`
        <a class="back" href=${link(`${kind}s`)}>${back}</a>
        <${Heading} title=${tenant} />
        <${Card} title="Limits" hint="A request beyond a limit is refused and has no effect.">
            <${Loaded} resource=${useResource(get)}>
                ${({ limits }) => html`
                    <${Table} rows=${limits} rowKey=${limit => limit.name} buttons=${hasRole('admin') && buttons}
                        columns=${kind === 'vhost' ? [...COLUMNS, SHARE] : COLUMNS} />`}
            <//>
        <//>`;
}
