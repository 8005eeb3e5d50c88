import { deletePolicy, setPolicy } from '../actions/policies.js';
import { ActionButton } from '../components/action.js';
import { linesOf } from '../components/fields.js';
import { Badge, Card, Heading, Loaded } from '../components/parts.js';
import { PAGE_SIZE, Pager, Search, Table, useListParameters } from '../components/table.js';
import { api } from '../lib/api.js';
import { count } from '../lib/format.js';
import { html, useEffect, useRef, useState } from '../lib/preact.js';
import { required } from '../lib/required.js';
import { useResource } from '../lib/resource.js';
import { route } from '../lib/route.js';

/** Each policy needs its own requests. So they are small, and a timer repeats them only after an error. */
const MATCHES_OPTIONS = { isStill: true, refreshMs: 30_000 };
const MAX_MATCHES = 100;

/** @type {Record<string, string>} */
const QUEUE_TYPES = { classic_queues: 'classic', quorum_queues: 'quorum', streams: 'stream' };

/** @param {Management.Policy} policy */
const nameOf = ({ name }) => name;

/** @type {Column<Management.Policy>[]} */
const COLUMNS = [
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
    const offsetName = kind === 'policies' ? 'offset' : 'second';
    const { search, offset } = useListParameters(offsetName);
    const query = { page: 1 + Math.floor(offset / PAGE_SIZE), page_size: PAGE_SIZE, name: search };
    const resource = useResource(api(`GET /api/${kind}/{vhost}`, { vhost: route.value.vhost, ...query }));
    const buttons = (/** @type {Management.Policy} */ each) => html`
        <${ActionButton} kind="quiet" of=${each.name} action=${() => setPolicy(kind, each)}>Change<//>
        <${ActionButton} kind="quiet risky" of=${each.name} action=${() => deletePolicy(kind, each.name)}>Delete<//>`;

    // A change of any policy can change the winner in every row. A new key makes the rows read their matches again.
    const key = JSON.stringify(resource.data?.items);
    const name = (/** @type {Management.Policy} */ each) => html`<${PolicyName} key=${key} policy=${each} kind=${kind} />`;
    const columns = [{ title: 'Name', cell: name }, ...COLUMNS];
    return html`
        <${Card} title=${title} hint=${hint}
            buttons=${html`<${ActionButton} action=${() => setPolicy(kind)}>${add}<//>`}>
            <${Loaded} resource=${resource}>
                ${({ items, filtered_count: total }) => html`
                    <${Table} rows=${items} rowKey=${nameOf} columns=${columns} buttons=${buttons}
                        empty=${search ? `No policy has "${search}" in its name.` : 'There are no policies yet.'} />
                    <${Pager} total=${total} offsetName=${offsetName} />`}
            <//>
        <//>`;
}

/** @param {{policy: Management.Policy, kind: Management.PolicyKind}} props */
function PolicyName({ policy, kind }) {
    const element = useRef(/** @type {HTMLElement | null} */ (null));
    const [isVisible, setVisible] = useState(false);
    useEffect(() => {
        const observer = new IntersectionObserver(changes => setVisible(required(changes.at(-1)).isIntersecting));
        observer.observe(required(element.current));
        return () => observer.disconnect();
    }, []);
    return html`<span ref=${element}>${policy.name}</span> <${Displaced} policy=${policy} kind=${kind} isVisible=${isVisible} />`;
}

/**
 * Marks a policy that matches queues or exchanges to which another policy applies. Reads them when the row becomes visible.
 * @param {{policy: Management.Policy, kind: Management.PolicyKind, isVisible: boolean}} props
 */
function Displaced({ policy, kind, isVisible }) {
    const scope = policy['apply-to'];
    const field = kind === 'policies' ? 'policy' : 'operator_policy';
    const filter = { name: policy.pattern, use_regex: true, columns: `type,${field}` };
    const query = { vhost: route.value.vhost, page: 1, page_size: MAX_MATCHES, ...filter };
    const readsExchanges = isVisible && kind === 'policies' && (scope === 'all' || scope === 'exchanges');
    const readsQueues = isVisible && scope !== 'exchanges';
    const queues = useResource(readsQueues ? api('GET /api/queues/{vhost}', query) : null, MATCHES_OPTIONS).data;
    const exchanges = useResource(readsExchanges ? api('GET /api/exchanges/{vhost}', query) : null, MATCHES_OPTIONS).data;
    const ofScope = queues?.items.filter(({ type }) => type === (QUEUE_TYPES[scope] ?? type));
    const winners = [...(ofScope ?? []), ...(exchanges?.items ?? [])].map(each => each[field]).filter(Boolean);
    const others = winners.filter(winner => winner !== policy.name);
    const isSample = [queues, exchanges].some(page => page && page.page_count > 1);
    const matches = `${isSample ? 'the first ' : ''}${count(winners.length, 'matching name')}`;
    return (
        others.length > 0
        && html`
        <${Badge} tone=${others.length === winners.length ? 'warning' : 'accent'}>displaced<//>
        <p class="hint">by ${[...new Set(others)].join(', ')}, for ${others.length} of ${matches}</p>`
    );
}
