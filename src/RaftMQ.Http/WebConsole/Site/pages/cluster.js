import { addMember, downloadBackup, promoteMember, transferLeadership, removeMember, replaceMember } from '../actions/cluster.js';
import { ActionButton } from '../components/action.js';
import { nodeColumns, summaryOf } from '../components/nodes.js';
import { Card, Facts, Heading, Loaded } from '../components/parts.js';
import { isOfClient, Problems } from '../components/problems.js';
import { Table } from '../components/table.js';
import { api } from '../lib/api.js';
import { count, duration, number } from '../lib/format.js';
import { live } from '../lib/live.js';
import { hasRole } from '../lib/login.js';
import { html } from '../lib/preact.js';
import { useResource } from '../lib/resource.js';
import { useStore } from '../lib/store.js';

/** @type {Column<Api.OverviewNode>[]} */
const COLUMNS = [
    nodeColumns.name,
    nodeColumns.role,
    nodeColumns.reserve,
    nodeColumns.lag,
    { title: 'Peer address', cell: ({ peer }) => peer },
    {
        title: 'Version',
        cell: ({ version, certificateDaysLeft: days }) => html`
            ${version ?? '–'}${days != null && html`<p class="hint">certificate: ${count(Math.floor(days), 'day')} left</p>`}`,
    },
];

/** @param {Api.OverviewNode} member @param {Api.OverviewNode[]} nodes */
function buttonsOf(member, nodes) {
    const { node, role, suffrage, standby } = member;
    return html`
        ${
            role === 'follower'
            && suffrage === 'voter'
            && html`
            <${ActionButton} kind="quiet" of="to node ${node}" action=${() => transferLeadership(node)}>
                Transfer leadership<//>`
        }
        ${
            hasRole('admin')
            && suffrage === 'voter'
            && html`
            <${ActionButton} kind="quiet" of="node ${node}" action=${() => replaceMember(node)}>Replace<//>`
        }
        ${
            hasRole('admin')
            && standby
            && html`
            <${ActionButton} kind="quiet" of="node ${node}" action=${() => promoteMember(node)}>Promote<//>`
        }
        ${
            hasRole('admin')
            && html`
            <${ActionButton} kind="quiet risky" of="node ${node}" action=${() => removeMember(member, nodes)}>Remove<//>`
        }`;
}

export function ClusterPage() {
    const { overview } = useStore(live);
    const cluster = useResource(api('GET /v1/cluster'));
    const problems =
        overview?.problems.filter(({ code, queue, exchange }) => queue == null && exchange == null && !isOfClient(code)) ?? [];
    return html`
        <${Heading} title="Cluster">
            ${
                hasRole('admin')
                && html`
                <${ActionButton} action=${downloadBackup}>Download backup<//>
                <${ActionButton} kind="primary" action=${addMember}>Add node<//>`
            }
        <//>
        ${problems.length > 0 && html`<div class="card"><${Problems} problems=${problems} /></div>`}
        <${Card} title="Members" hint=${overview && summaryOf(overview)}>
            <${Loaded} resource=${{ data: overview }}>
                ${({ nodes }) => html`
                    <${Table} rows=${nodes} rowKey=${node => `${node.node} ${node.suffrage}`} columns=${COLUMNS}
                        buttons=${hasRole('operator') && (node => buttonsOf(node, nodes))} empty="No members are known." />`}
            <//>
        <//>
        <${Card} title="Raft" hint="As seen by this node.">
            <${Loaded} resource=${cluster}>
                ${data => html`
                    <${Facts} facts=${[
                        ['Term', number(data.term)],
                        ['Commit index', number(data.commitIndex)],
                        ['Election timeout', duration(data.electionTimeoutMs)],
                        ['Membership change', data.joint || data.committed === false ? 'in progress' : 'none'],
                        ['Cluster version', data.clusterVersion],
                        ['Cluster id', data.cluster],
                    ]} />`}
            <//>
        <//>`;
}
