import { deletePolicy, linesOf, setPolicy } from '../actions/policies.js';
import { ActionButton } from '../components/action.js';
import { Card, Heading, Loaded } from '../components/parts.js';
import { PAGE_SIZE, Search, Table, useListParameters } from '../components/table.js';
import { api } from '../lib/api.js';
import { html } from '../lib/preact.js';
import { useResource } from '../lib/resource.js';
import { route } from '../lib/route.js';

/** @param {Management.Policy} policy */
const nameOf = ({ name }) => name;

/** @type {Column<Management.Policy>[]} */
const COLUMNS = [
    { title: 'Name', cell: nameOf },
    { title: 'Pattern', cell: each => html`<code>${each.pattern}</code> <span class="faint">${each['apply-to']}</span>` },
    { title: 'Priority', isNumber: true, cell: ({ priority }) => priority },
    { title: 'Settings', cell: each => linesOf(each.definition).map(line => html`<p><code>${line}</code></p>`) },
];

export const PoliciesPage = () => html`
    <${Heading} title="Policies"><${Search} label="Search names" /><//>
    <${Policies} title="For queues and exchanges" add="Add policy" kind="policies"
        hint="A policy changes the settings of matching queues. If several policies match, the highest priority wins." />
    <${Policies} title="Operator policies" add="Add operator policy" kind="operator-policies"
        hint="Upper limits for queues. Declarations, other policies and overrides cannot exceed them." />`;

/** @param {{title: string, hint: string, add: string, kind: Management.PolicyKind}} props */
function Policies({ title, hint, add, kind }) {
    const { search } = useListParameters();
    const query = { page: 1, page_size: PAGE_SIZE, name: search };
    const resource = useResource(api(`GET /api/${kind}/{vhost}`, { vhost: route.value.vhost, ...query }));
    const more = resource.data?.page_count > 1 ? ` These are the first ${PAGE_SIZE}. Search to find the others.` : '';
    const buttons = (/** @type {Management.Policy} */ each) => html`
        <${ActionButton} kind="quiet" of=${each.name} action=${() => setPolicy(kind, each)}>Change<//>
        <${ActionButton} kind="quiet risky" of=${each.name} action=${() => deletePolicy(kind, each.name)}>Delete<//>`;
    return html`
        <${Card} title=${title} hint=${hint + more}
            buttons=${html`<${ActionButton} action=${() => setPolicy(kind)}>${add}<//>`}>
            <${Loaded} resource=${resource}>
                ${({ items }) => html`
                    <${Table} rows=${items} rowKey=${nameOf} columns=${COLUMNS} buttons=${buttons}
                        empty=${search ? `No policy has "${search}" in its name.` : 'There are no policies yet.'} />`}
            <//>
        <//>`;
}
