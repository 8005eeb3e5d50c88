import { createQueue } from '../actions/queues.js';
import { ActionButton } from '../components/action.js';
import { Sparkline } from '../components/chart.js';
import { StateBadge } from '../components/diagnosis.js';
import { Count, Heading, Loaded, QueueLink } from '../components/parts.js';
import { Pager, Search, Table, useListParameters } from '../components/table.js';
import { inHost } from '../lib/api.js';
import { bytes, duration, number, rate } from '../lib/format.js';
import { html } from '../lib/preact.js';
import { useResource } from '../lib/resource.js';

/** @type {(title: string, sort: QueueListParameters['sort'] & keyof Api.QueueResponse, tone?: string)
 *     => Column<Api.QueueResponse>} */
const counted = (title, sort, tone) => ({
    title,
    sort,
    isNumber: true,
    isMinor: queue => !queue[sort],
    cell: queue => html`<${Count} value=${queue[sort]} tone=${tone} />`,
});

/** @type {Column<Api.QueueResponse>[]} */
const COLUMNS = [
    { title: 'Name', sort: 'name', cell: ({ queue }) => html`<${QueueLink} name=${queue} />` },
    {
        title: 'State',
        sort: 'state',
        cell: ({
            diagnosis: {
                findings: [first],
            },
        }) => html`<span title=${first.text}><${StateBadge} finding=${first} /></span>`,
    },
    {
        title: 'Oldest',
        sort: 'age',
        isMinor: ({ diagnosis }) => diagnosis.oldestAgeMs == null,
        isNumber: true,
        cell: ({ diagnosis: { oldestAgeMs: ms } }) => html`<span class=${ms == null ? 'faint' : ''}>${duration(ms)}</span>`,
    },
    {
        title: 'Rate',
        sort: 'rate',
        isMinor: ({ diagnosis: { rates } }) => !rates?.published && !rates?.accepted,
        cell: ({ stored, diagnosis: { rates } }) => html`
            <p class="hint">${rate(rates?.published)}/s in</p>
            ${stored == null && html`<p class="hint">${rate(rates?.accepted)}/s acked</p>`}`,
    },
    {
        ...counted('Ready', 'ready'),
        isMinor: ({ ready, stored }) => !ready && !stored,
        cell: ({ ready, stored, diagnosis: { lengths } }) => html`
            ${stored == null ? html`<${Count} value=${ready} />` : html`<span class="faint">${number(stored)} stored</span>`}
            <${Sparkline} label="Messages of the last hour" values=${lengths} />`,
    },
    counted('Unacked', 'held'),
    counted('Delayed', 'delayed'),
    counted('Blocked', 'blocked'),
    counted('Parked', 'parked', 'badge warning'),
    counted('Consumers', 'consumers'),
    {
        title: 'Size',
        sort: 'bytes',
        isMinor: () => true,
        isNumber: true,
        cell: queue => html`<span class=${queue.bytes ? '' : 'faint'}>${bytes(queue.bytes)}</span>`,
    },
];

export function QueuesPage() {
    const list = useListParameters();
    const queues = useResource(inHost('GET /v1/queues', { ...list, diagnose: true }));
    const empty = list.search
        ? `No queue has "${list.search}" in its name.`
        : 'There are no queues here. Create one, or let a client declare it.';
    return html`
        <${Heading} title="Queues">
            <${Search} label="Search queues" />
            <${ActionButton} kind="primary" action=${createQueue}>Create queue<//>
        <//>
        <div class="card wide-table queues">
            <${Loaded} resource=${queues}>
                ${data => html`
                    <${Table} rows=${data.queues} rowKey=${queue => queue.queue} columns=${COLUMNS} empty=${empty} />
                    <${Pager} total=${data.total} />`}
            <//>
        </div>`;
}
