import { ActionButton } from '../components/action.js';
import { Card, Heading, Loaded, Meter } from '../components/parts.js';
import { Table } from '../components/table.js';
import { path } from '../lib/api.js';
import { raftmq } from '../lib/command.js';
import { bytes, duration, number } from '../lib/format.js';
import { hasRole } from '../lib/login.js';
import { html } from '../lib/preact.js';
import { useResource } from '../lib/resource.js';
import { link, route } from '../lib/route.js';

const MEANINGS = {
    maxQueues: 'Queues',
    maxMessageBytes: 'Size of one message',
    maxMessages: 'Messages in all queues',
    maxBytes: 'Size of all messages',
    maxKeys: 'Idempotency keys',
    idempotencyKeyWindowMs: 'How long a key is remembered',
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
    maxWorkPerRequest: 'Steps of work of one request',
    'budgets.memoryBytes': 'Memory for queues',
    'budgets.diskBytes': 'Data folder',
    'budgets.maxRequests': 'Requests in progress',
    'budgets.maxRequestBytes': 'Size of these requests',
    'budgets.maxUncommittedEntries': 'Uncommitted log entries',
    'budgets.maxUncommittedBytes': 'Size of these entries',
    'http.maxConnections': 'HTTP connections',
    'budgets.clientBytes': 'Memory for clients',
};

const formatOf = name => (name.endsWith('Bytes') ? bytes : name.endsWith('Ms') ? duration : number);

const COLUMNS = [
    { title: 'Limit', cell: ({ name }) => html`${MEANINGS[name]} <code class="faint">${name}</code>` },
    { title: 'Used', cell: ({ name, used, limit }) => html`${formatOf(name)(used)}<${Meter} used=${used} limit=${limit} />` },
    { title: 'Allowed', isNumber: true, cell: ({ name, limit }) => (limit == null ? 'no limit' : formatOf(name)(limit)) },
];

const change = ({ name, limit }) => ({
    title: `Change ${name}`,
    verb: 'Save',
    text: 'It applies on all nodes at once. A lower limit deletes nothing, but requests beyond it are refused.',
    fields: [{ id: name, label: MEANINGS[name] ?? name, kind: 'number', value: limit, isRequired: true, isWide: true }],
    request: body => ({ method: 'PATCH', path: '/v1/cluster/limits', body }),
    command: values => raftmq('cluster limits', [], { set: `${name}=${values[name] ?? ''}` }),
    done: () => `Changed ${name}.`,
});

const buttonsOf = limit => html`<${ActionButton} kind="quiet" of=${limit.name} action=${() => change(limit)}>Change<//>`;

export function LimitsPage() {
    const limits = useResource('/v1/cluster/limits');
    const node = useResource(hasRole('monitor') && '/v1/node');
    const usedOf = name => node.data?.limits.find(limit => limit.name === `limits.${name}`)?.used;
    return html`
        <${Heading} title="Limits" />
        <${Card} title="Of the cluster" hint="A request beyond a limit is refused and has no effect.">
            <${Loaded} resource=${limits}>
                ${data => html`
                    <${Table} rows=${Object.entries(data).map(([name, limit]) => ({ name, limit, used: usedOf(name) }))}
                        rowKey=${limit => limit.name} columns=${COLUMNS} buttons=${hasRole('operator') && buttonsOf} />`}
            <//>
        <//>
        ${hasRole('monitor') && html`
            <${Card} title="Of this node" hint="Change them in its configuration, and restart it.">
                <${Loaded} resource=${node}>
                    ${data => html`
                        <${Table} rows=${data.limits.filter(limit => !limit.name.startsWith('limits.'))}
                            rowKey=${limit => limit.name} columns=${COLUMNS} />`}
                <//>
            <//>`}`;
}

export const VirtualHostLimitsPage = () => html`<${TenantLimits} kind="vhost" back="All virtual hosts" />`;
export const UserLimitsPage = () => html`<${TenantLimits} kind="user" back="All users" />`;

const SHARE = { title: 'Share of the cluster', isNumber: true, cell: ({ name, share }) => formatOf(name)(share) };

/** `kind` is the word for the tenant in paths and commands. */
function TenantLimits({ kind, back }) {
    const tenant = route.value.name;
    const target = path`/v1/${kind}s/${tenant}/limits`;
    const changeOwn = ({ name, limit }) => ({
        ...change({ name }),
        title: `Change ${name} of ${tenant}`,
        fields: [{ id: 'value', label: 'Allowed', kind: 'number', value: limit, placeholder: 'no limit', isWide: true }],
        request: ({ value = null }) => ({ method: 'PATCH', path: target, body: { [name]: value } }),
        command: ({ value = 'none' }) => raftmq(`${kind} limits`, [tenant], { set: `${name}=${value}` }),
    });
    const buttons = limit => html`<${ActionButton} kind="quiet" of=${limit.name} action=${() => changeOwn(limit)}>Change<//>`;
    return html`
        <a class="back" href=${link(`${kind}s`)}>${back}</a>
        <${Heading} title=${tenant} />
        <${Card} title="Limits" hint="A request beyond a limit is refused and has no effect.">
            <${Loaded} resource=${useResource(target)}>
                ${({ limits }) => html`
                    <${Table} rows=${limits} rowKey=${limit => limit.name} buttons=${hasRole('admin') && buttons}
                        columns=${kind === 'vhost' ? [...COLUMNS, SHARE] : COLUMNS} />`}
            <//>
        <//>`;
}
