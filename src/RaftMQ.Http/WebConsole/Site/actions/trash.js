// Undoing a removal (docs/operations/trash.md).
import { api, attempt, inHost, open } from '../lib/api.js';
import { curl, hostOption, raftmq } from '../lib/command.js';
import { count } from '../lib/format.js';
import { may } from '../lib/login.js';
import { html } from '../lib/preact.js';
import { defineAction } from '../lib/submission.js';

export const PERMANENT = /** @type {const} */ ({
    id: 'permanent',
    label: 'Bypass the trash, so that this cannot be undone',
    kind: 'flag',
    isWide: true,
});

/** The last sentence of the warning before a removal. */
export const TRASH_RULE = 'Messages go to the trash while it has room, unless their queue is exclusive or auto-delete.';

const RENEW = /** @type {const} */ ({
    id: 'renew',
    label: 'Let the time to live of expired messages begin again',
    kind: 'flag',
    isWide: true,
});

const RESTORE_TEXT =
    'The messages return in their order. A deleted queue or exchange returns with its settings and bindings. '
    + 'If a limit has dropped the messages, first undo the change that has set the limit.';

/**
 * The notice after a removal, with an action that undoes it.
 * @param {string} notice @param {Omit<Api.RemovalResponse, 'messages'>[]} removals
 * @param {ApiRequest[]} reversal See `reverse` of an action. @returns {Notice}
 */
export function withUndo(notice, removals, reversal = []) {
    const ids = removals.flatMap(({ trash }) => trash || []);
    const warning = removals.some(({ trashFull }) => trashFull) ? ' The trash had no room, so this cannot be undone.' : '';
    return { notice: notice + warning, undo: ids.length > 0 ? () => restoreAll(ids, reversal) : undefined };
}

/** A change of a setting drops its messages in steps, within about this time. */
const DROPPING_MS = 300;

/**
 * The response to a change of a setting does not say what it has dropped, but the trash does. Call this before the change, and
 * the returned function after it.
 * @param {ApiRequest[]} reversal @param {boolean} [mayErase] @returns {Promise<() => Promise<Maybe<Notice>>>}
 */
export async function watchDrops(reversal, mayErase) {
    const request = inHost('GET /v1/trash', { limit: 1_000 });
    const { data: before } = await attempt(request);
    return async () => {
        await new Promise(done => setTimeout(done, DROPPING_MS));
        const { data: after } = before ? await attempt(request) : {};
        const added = (after?.entries ?? []).filter(
            ({ id, cause }) => ['settings-changed', 'policy-changed'].includes(cause) && id > (before?.entries[0]?.id ?? 0),
        );
        const dropped = added.reduce((sum, { messages, lost }) => sum + messages + (lost ?? 0), 0);
        const removals = added.map(({ id, kept }) => (kept ? { trash: id } : { trashFull: true }));
        if (dropped > 0) {
            return withUndo(`This has dropped ${count(dropped, 'message')}.`, removals, reversal);
        }

        const left = new Set(after?.entries.filter(({ kept }) => kept).map(({ id }) => id));
        const gone = after && mayErase ? (before?.entries ?? []).filter(({ id, kept }) => kept && !left.has(id)) : [];
        const erased = gone.reduce((sum, { messages }) => sum + messages, 0);
        return erased > 0 ? { notice: `This has erased ${count(erased, 'message')} from the trash.` } : null;
    };
}

/** @param {Api.RestoreResponse} result */
const textOf = ({ queue, messages, created, bindings }) =>
    `Restored ${count(messages, 'message')} to ${queue}.`
    + (created ? ' It was created again.' : '')
    + (bindings > 0 ? ` Added ${count(bindings, 'binding')}.` : '');

/** @param {string} title @param {string[]} warnings @returns {string | AnyAction} */
const resultOf = (title, warnings) =>
    warnings.length === 0 ? title : { title, text: warnings.map(each => html`<p class="note warning">${each}</p>`) };

/** @param {number} id */
export const restore = id =>
    defineAction({
        title: `Restore entry ${id} of the trash`,
        verb: 'Restore',
        isAllowed: may('read') || may('configure'),
        text: RESTORE_TEXT,
        fields: [{ id: 'to', label: 'Another queue (leave it empty for the original queue)', isWide: true }, RENEW],
        request: values => inHost('POST /v1/trash/{entry}/restore', { entry: `${id}`, ...values }),
        command: ({ to, renew }) => raftmq('trash restore', [`${id}`], { to, renew: renew || undefined, ...hostOption() }),
        done: result => resultOf(textOf(result), [...result.notes]),
    });

/**
 * The entry of a deleted virtual host is in the trash of the default one, whichever is shown.
 * @param {string} name @param {number} id
 */
export const restoreVirtualHost = (name, id) =>
    defineAction({
        title: `Restore ${name}`,
        verb: 'Restore',
        text: 'The virtual host returns with its queues, messages, exchanges, bindings, policies and permissions.',
        fields: [RENEW],
        request: values => api('POST /v1/trash/{entry}/restore', { entry: `${id}`, ...values }),
        command: ({ renew }) => raftmq('trash restore', [`${id}`], { renew: renew || undefined }),
        done: result => resultOf(textOf(result), [...result.notes]),
    });

/** @param {number[]} ids @param {ApiRequest[]} reversal Is sent first. @returns {AnyAction} */
export function restoreAll(ids, reversal = []) {
    const requestsOf = (/** @type {{renew?: boolean}} */ { renew }) =>
        ids.map(id => inHost('POST /v1/trash/{entry}/restore', { entry: `${id}`, renew }));
    const reverses = reversal.length > 0;
    return ids.length === 1 && !reverses
        ? restore(ids[0])
        : defineAction({
              title: reverses ? 'Undo the change' : `Restore ${ids.length} entries of the trash`,
              verb: 'Restore',
              text: reverses ? 'The former settings apply again, and the messages return in their order.' : RESTORE_TEXT,
              fields: [RENEW],
              request: values => requestsOf(values)[0],
              command: ({ renew }) =>
                  !reverses && raftmq('trash restore', ids.map(String), { renew: renew || undefined, ...hostOption() }),
              curl: values => [...reversal, ...requestsOf(values)].map(curl).join('\n'),
              async send(_, values) {
                  for (const request of reversal) {
                      await open(request);
                  }

                  const results = [];
                  for (const request of requestsOf(values)) {
                      results.push(await attempt(request));
                  }

                  return results;
              },
              done: results =>
                  resultOf(
                      `Restored ${count(
                          results.reduce((sum, { data }) => sum + (data?.messages ?? 0), 0),
                          'message',
                      )}.`,
                      results.flatMap(({ data, error }, index) => data?.notes ?? `Entry ${ids[index]}: ${error?.detail}`),
                  ),
          });
}

/** @param {Api.TrashEntryResponse} entry */
export const erase = ({ id, text, messages }) =>
    defineAction({
        title: `Erase entry ${id} of the trash`,
        verb: 'Erase',
        isAllowed: may('read') || may('configure'),
        loss: `${count(messages, 'message')} from the ${text} will be lost.`,
        request: () => inHost('DELETE /v1/trash/{entry}', { entry: `${id}` }),
        command: () => raftmq('trash delete', [`${id}`], hostOption()),
        done: erased => `Erased entry ${id}, with ${count(erased.messages, 'message')}.`,
    });

export const emptyTrash = () =>
    defineAction({
        title: 'Empty the trash',
        verb: 'Empty',
        loss: 'All entries of this virtual host will be lost.',
        name: 'trash',
        request: () => inHost('DELETE /v1/trash'),
        command: () => raftmq('trash empty', [], hostOption()),
        done: ({ messages }) => `Erased ${count(messages, 'message')}.`,
    });
