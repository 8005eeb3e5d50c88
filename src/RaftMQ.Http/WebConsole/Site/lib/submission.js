// The action whose dialog is open (components/action.js), and the sending of its request.
import { ApiError, send } from './api.js';
import { count } from './format.js';
import { useState } from './preact.js';
import { required } from './required.js';
import { refresh } from './resource.js';
import { Store } from './store.js';

/**
 * `result` is that of the last action.
 * @typedef {{action: AnyAction | null, result: Notice | null}} Current
 */
export const current = new Store(/** @type {Current} */ ({ action: null, result: null }));

/**
 * Returns the action unchanged. The call lets TypeScript infer the types of its values and of its response.
 * @type {DefineAction}
 */
export const defineAction = action => action;

const running = new Set();

// A request is made for the virtual host that is shown, so no dialog may outlive its page.
addEventListener('hashchange', closeAction);
addEventListener('pagehide', closeAction);

/** Whether the open dialog shows a result, or waits for one. */
export const hasUnreadResult = () =>
    current.value.action != null && (!current.value.action.request || running.has(current.value.action));

/** Closes the dialog. A request that is sent goes on, and its result becomes a notice. */
export function closeAction() {
    const { action } = current.value;
    current.update({ action: null });
    if (!running.has(action)) {
        action?.cancel?.();
    }
}

/** @typedef {{isBusy?: boolean, error?: ApiError, text?: string, sent?: ApiRequest, mayBeDone?: boolean}} Submission */

/**
 * `submit` sends the request. `mayBeDone` says that the outcome of an attempt is unknown.
 * @param {AnyAction} action @param {ApiRequest} request
 * @param {{values: {}, now: unknown, vhost: IfAny<string>, preview: import('../components/preview.js').PreviewState,
 *     watchDrops: (reversal: ApiRequest[], mayErase?: boolean) => Promise<() => Promise<Maybe<Notice>>>}} dialog
 */
export function useSubmission(action, request, { values, now, vhost, preview, watchDrops }) {
    const [state, setState] = useState(/** @type {Submission} */ ({}));
    async function submit() {
        const text = JSON.stringify(values);

        // Once an outcome was unknown, the same key makes all further attempts safe. They repeat
        // the first request, because a new one may depend on what the queue holds now.
        const isRepeated = state.mayBeDone && state.text === text;
        const sent = (isRepeated && state.sent) || { ...request, key: action.takesKey ? newKey() : undefined };
        setState({ isBusy: true });
        running.add(action);
        try {
            const effect = isRepeated ? { holds: true, mayDrop: false } : await preview.confirm(Boolean(action.removesAll));
            if (!effect.holds) {
                throw new ApiError(
                    409,
                    'Nothing was changed',
                    'The effect is larger now. Read the new preview, and confirm again.',
                );
            }

            const mayDrop = effect.mayDrop && !action.removesAll;
            const findDrops = mayDrop ? await watchDrops((await action.reverse?.(sent)) ?? [], action.mayErase) : null;
            const answer = await (action.send ? action.send(sent, values) : send(sent));
            const result = required(action.done)(answer, values, now);
            const drops = withDeadLetters(await findDrops?.(), effect.deadLettered);
            finish(action, typeof result === 'string' ? { notice: result } : result, { vhost, drops });
        } catch (failure) {
            const error = /** @type {ApiError} */ (failure);
            const mayBeDone = isRepeated || error.isOutcomeUnknown;
            setState({ error, text, sent, mayBeDone });
            if (current.value.action !== action) {
                const outcome = mayBeDone ? 'The change may have been made.' : 'It has failed.';
                current.update({ result: { notice: `${action.title}: ${error.message}. ${outcome}` } });
            }
        }

        running.delete(action);
        current.update({});
        refresh();
    }

    return { ...state, submit };
}

/**
 * Dead letters leave no entry in the trash, so their number comes from the preview.
 * @param {Maybe<Notice>} drops @param {number} [deadLettered] @returns {Maybe<Notice>}
 */
function withDeadLetters(drops, deadLettered) {
    if (!deadLettered) {
        return drops;
    }

    const notice = `This has dead-lettered about ${count(deadLettered, 'message')}.`;
    return drops ? { ...drops, notice: `${drops.notice} ${notice}` } : { notice };
}

/**
 * `drops` says what a setting has removed besides.
 * @param {AnyAction} action @param {Notice | AnyAction} result @param {{vhost: IfAny<string>, drops: Maybe<Notice>}} context
 */
function finish(action, result, { vhost, drops }) {
    const isOpen = current.value.action === action;
    if ('notice' in result) {
        const notice = drops ? { ...result, ...drops, notice: `${result.notice} ${drops.notice}` } : result;
        current.update({ result: { ...notice, vhost }, ...(isOpen && { action: null }) });
    } else if (isOpen || (!result.request && !current.value.action)) {
        current.update({ action: result, ...(drops && { result: { ...drops, vhost } }) });
    } else {
        result.cancel?.();
    }
}

const newKey = () => `console-${crypto.getRandomValues(new Uint32Array(4)).join('-')}`;
