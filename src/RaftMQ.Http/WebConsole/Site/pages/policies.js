import { deletePolicy, linesOf, setPolicy, setRabbitPolicy } from '../actions/policies.js';
import { ActionButton } from '../components/action.js';
import { Card, Heading, Loaded } from '../components/parts.js';
import { Table } from '../components/table.js';
import { inHost, path } from '../lib/api.js';
import { html } from '../lib/preact.js';
import { useResource } from '../lib/resource.js';
import { route } from '../lib/route.js';

const nameOf = ({ policy, name }) => policy ?? name;

const COLUMNS = [
    { title: 'Name', cell: nameOf },
    { title: 'Pattern', cell: each => html`<code>${each.pattern}</code> <span class="faint">${each['apply-to']}</span>` },
    { title: 'Priority', isNumber: true, cell: ({ priority }) => priority },
    { title: 'Settings', cell: each => linesOf(each.settings ?? each.definition).map(line => html`<p><code>${line}</code></p>`) },
];

export function PoliciesPage() {
    const all = useResource(inHost('/v1/policies'));
    const ofRabbit = useResource(path`/api/policies/${route.value.vhost}`);
    const ofOperator = useResource(path`/api/operator-policies/${route.value.vhost}`);
    const own = all.data?.policies.filter(each => !each.isRegex);
    return html`
        <${Heading} title="Policies" />
        <${Policies} title="With wildcards" add="Add policy" resource=${all} rows=${own} set=${setPolicy}
            hint="A policy changes the settings of all queues whose names match. At most one applies to a queue." />
        <${Policies} title="With regular expressions" add="Add RabbitMQ policy" resource=${own ? ofRabbit : all}
            rows=${ofRabbit.data?.filter(({ name }) => !own?.some(each => each.policy === name))}
            set=${current => setRabbitPolicy('policies', current)} hint="The same, as RabbitMQ's tools write it." />
        <${Policies} title="Operator policies" add="Add operator policy" kind="operator-policies" resource=${ofOperator}
            rows=${ofOperator.data} set=${current => setRabbitPolicy('operator-policies', current)}
            hint="Limits that neither a client nor another policy can raise." />`;
}

function Policies({ title, hint, add, kind = 'policies', resource, rows, set }) {
    const buttons = each => html`
        <${ActionButton} kind="quiet" of=${nameOf(each)} action=${() => set(each)}>Change<//>
        <${ActionButton} kind="quiet risky" of=${nameOf(each)} action=${() => deletePolicy(kind, nameOf(each))}>Delete<//>`;
    return html`
        <${Card} title=${title} hint=${hint} buttons=${html`<${ActionButton} action=${() => set()}>${add}<//>`}>
            <${Loaded} resource=${resource}>
                ${() => html`<${Table} rows=${rows} rowKey=${nameOf} columns=${COLUMNS} buttons=${buttons} empty="None yet." />`}
            <//>
        <//>`;
}
