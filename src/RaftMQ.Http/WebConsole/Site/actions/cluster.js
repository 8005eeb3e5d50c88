import { ApiError, api, open, save } from '../lib/api.js';
import { raftmq } from '../lib/command.js';
import { bytes, time } from '../lib/format.js';
import { defineAction } from '../lib/submission.js';

const NEW_NODE = /** @type {const} */ ([
    { id: 'node', label: 'Id of the new node', kind: 'number', isRequired: true, isWide: true },
    { id: 'client', label: 'Client address', placeholder: '10.0.0.4:8080', isRequired: true },
    { id: 'peer', label: 'Peer address', placeholder: '10.0.0.4:7001', isRequired: true },
]);

export const addMember = () =>
    defineAction({
        title: 'Add a node',
        verb: 'Add',
        text: 'Start the new node with an empty data folder and --join. It copies the log, and votes when it has caught up.',
        fields: NEW_NODE,
        request: ({ node = 'NODE', ...body }) => api('PUT /v1/cluster/members/{node}', { node }, body),
        command: ({ node = 'NODE', ...addresses }) => raftmq('cluster add', [node], addresses),
        done: (_, { node }) => `Node ${node} is copying the log. It becomes a voter when it has caught up.`,
    });

/** @param {number} node */
export const promoteMember = node =>
    defineAction({
        title: `Promote standby ${node}`,
        verb: 'Promote',
        text:
            'The standby becomes a voter when it has caught up. '
            + 'Publisher confirms may then be slower, because they may have to wait for this node, which may be far away.',
        fields: /** @type {const} */ ([
            { id: 'replaces', label: 'Id of the voter to replace (optional)', kind: 'number', isWide: true },
        ]),
        request: body => api('POST /v1/cluster/members/{node}/promote', { node }, body),
        command: options => raftmq('cluster promote', [node], options),
        done: () => `Node ${node} is copying the log. It becomes a voter when it has caught up.`,
    });

/** @param {number} old */
export const replaceMember = old =>
    defineAction({
        title: `Replace node ${old}`,
        verb: 'Replace',
        text: 'Start the new node with an empty data folder and --join.',
        loss: `Node ${old} and its copy of the data will leave the cluster when the new node has caught up.`,
        name: `node ${old}`,
        fields: NEW_NODE,
        request: ({ node = 'NODE', ...addresses }) =>
            api('PUT /v1/cluster/members/{node}', { node }, { ...addresses, replaces: old }),
        command: ({ node = 'NODE', ...addresses }) => raftmq('cluster replace', [old, node], addresses),
        done: (_, { node }) => `Node ${node} will replace node ${old} when it has caught up.`,
    });

/** @param {Api.OverviewNode} member @param {Api.OverviewNode[]} nodes */
export function removeMember({ node, suffrage }, nodes) {
    const voters = nodes.filter(other => other.suffrage === 'voter' && other.node !== node);
    const responding = voters.filter(({ role }) => role !== 'unreachable').length;
    const spare = responding - (Math.floor(voters.length / 2) + 1);
    const outlook = [
        {
            applies: spare < 0,
            text: `Only ${responding} of them can be reached, which is no majority, so the node will refuse this.`,
        },
        { applies: spare === 0, text: 'The cluster stops working if any of them fails.' },
    ].find(each => each.applies) ?? {
        text: `The cluster keeps working if at most ${spare} of them ${spare === 1 ? 'fails' : 'fail'}.`,
    };
    return defineAction({
        title: `Remove node ${node}`,
        verb: 'Remove',
        loss:
            suffrage === 'learner'
                ? `Node ${node} will stop copying the log, and will not become a voter.`
                : `The cluster will lose this copy of its data, and node ${node} will refuse its clients. `
                  + `Voters that remain: ${voters.length}. ${outlook.text}`,
        name: `node ${node}`,
        request: () => api('DELETE /v1/cluster/members/{node}', { node }),
        command: () => raftmq('cluster remove', [node]),
        done: () => `Node ${node} is being removed.`,
    });
}

/** @param {number} node */
export const transferLeadership = node =>
    defineAction({
        title: `Transfer leadership to node ${node}`,
        verb: 'Transfer',
        text: 'Requests are delayed for a moment while the leader changes. No message is lost.',
        request: () => api('PUT /v1/cluster/leader', {}, { node }),
        command: () => raftmq('cluster transfer', [node]),
        done: () => `Node ${node} takes over.`,
    });

export function downloadBackup() {
    const file = `raftmq-${time(Date.now()).replace(/\D/g, '-')}.backup`;
    return defineAction({
        title: 'Download a backup',
        verb: 'Download',
        text:
            'The file has all messages and the hashes of all passwords, and is not encrypted. The browser saves it only '
            + 'when it is complete. For a large or an encrypted backup, use the command.',
        request: () => ({ ...api('GET /v1/backup'), file }),
        command: () => raftmq('backup', [file]),
        send: async request =>
            (await open(request)).blob().catch(() => {
                throw new ApiError(500, 'The backup is incomplete, and was not saved', 'Try again, or use the command.');
            }),
        done(backup) {
            save(backup, file);
            return `Downloaded ${bytes(backup.size)}.`;
        },
    });
}
