import { restoreVirtualHost } from '../actions/trash.js';
import { ActionButton } from '../components/action.js';
import { Card, Heading, Loaded } from '../components/parts.js';
import { Pager, Search, Table, useListParameters } from '../components/table.js';
import { api } from '../lib/api.js';
import { raftmq } from '../lib/command.js';
import { count } from '../lib/format.js';
import { hasRole } from '../lib/login.js';
import { html } from '../lib/preact.js';
import { useResource } from '../lib/resource.js';
import { link, route } from '../lib/route.js';
import { defineAction } from '../lib/submission.js';

/** @type {Column<Api.VirtualHostResponse>[]} */
const COLUMNS = [
    { title: 'Name', cell: ({ vhost }) => html`<a href=${link('vhosts', vhost)}>${vhost}</a>` },
    {
        title: 'Queues',
        cell: ({ vhost, queues }) => html`<a href=${link('queues', '', { vhost })}>${count(queues, 'queue')}</a>`,
    },
    { title: 'Default queue type', cell: ({ defaultQueueType }) => defaultQueueType },
];

const create = () =>
    defineAction({
        title: 'Create a virtual host',
        verb: 'Create',
        text: 'At first, only administrators can use the virtual host. Give other users a permission on the Users page.',
        fields: [
            { id: 'name', label: 'Name', isRequired: true, isWide: true },
            {
                id: 'defaultQueueType',
                label: 'Default queue type',
                options: { '': "The node's default", classic: 'Classic', quorum: 'Quorum', stream: 'Stream' },
            },
        ],
        takesKey: true,
        request: ({ name = 'NAME', ...options }) => api('PUT /v1/vhosts/{vhost}', { vhost: name, ...options }),
        command: ({ name = 'NAME', ...options }) => raftmq('vhost create', [name], options),
        done: ({ vhost, created }) => (created ? `Created ${vhost}.` : `${vhost} exists already.`),
    });

/** @param {string} name */
function remove(name) {
    /** @param {Api.VirtualHostListResponse} [now] */
    const queuesOf = now => now?.vhosts.find(({ vhost }) => vhost === name)?.queues;
    return defineAction({
        title: `Delete ${name}`,
        verb: 'Delete',
        previews: true,
        removesAll: true,
        reads: api('GET /v1/vhosts'),
        loss: (_, now) =>
            `Its ${count(queuesOf(now), 'queue')} will be removed with all messages, and so will its exchanges, `
            + 'policies and permissions. Its connections will be closed.',
        name,
        takesKey: true,

        // A user who has read "0 queues" must not lose one that has come since.
        request: (_, now) => api('DELETE /v1/vhosts/{vhost}', { vhost: name, ifEmpty: !queuesOf(now) }),
        command: () => raftmq('vhost delete', [name]),
        done({ trash }) {
            if (route.value.vhost === name) {
                location.assign(link('vhosts', '', { vhost: '/' }));
            }

            return { notice: `Deleted ${name}.`, undo: trash ? () => restoreVirtualHost(name, trash) : undefined };
        },
    });
}

/** @param {Api.VirtualHostResponse} host */
const buttonsOf = ({ vhost }) =>
    vhost !== '/' && html`<${ActionButton} kind="quiet risky" of=${vhost} action=${() => remove(vhost)}>Delete<//>`;

export function VirtualHostsPage() {
    const { search, offset, limit } = useListParameters();
    const resource = useResource(api('GET /v1/vhosts'));
    const found = resource.data?.vhosts.filter(({ vhost }) => vhost.includes(search)) ?? [];
    return html`
        <${Heading} title="Virtual hosts">
            <${Search} label="Search names" />
            ${hasRole('admin') && html`<${ActionButton} kind="primary" action=${create}>Create virtual host<//>`}
        <//>
        <${Card} title="All virtual hosts" hint="Each has its own queues, exchanges and policies. Click a name for its limits.">
            <${Loaded} resource=${resource}>
                ${() => html`
                    <${Table} rows=${found.slice(offset, offset + limit)} rowKey=${each => each.vhost} columns=${COLUMNS}
                        buttons=${hasRole('admin') && buttonsOf} empty="No virtual host was found." />
                    <${Pager} total=${found.length} />`}
            <//>
        <//>`;
}
