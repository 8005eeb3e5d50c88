// Every change goes through this dialog. It shows the command that does the same, and for a
// dangerous change what is lost. An action has these properties:
//   title, verb   the heading, and the text of the button
//   text          what it does, or null
//   loss          what is lost; makes it dangerous
//   name          what the user must type to confirm it
//   fields        its inputs (fields.js)
//   request       values => the request (api.js). The curl line is made from it
//   command       values => the line for raftmq, if there is one
//   takesKey      whether the route accepts an Idempotency-Key
//   done          (answer, values) => a text for the user, or the next action
//   send          replaces the sending of the request
//   cancel        is called if the user closes the dialog
import { send } from '../lib/api.js';
import { curl } from '../lib/command.js';
import { html, useEffect, useLayoutEffect, useRef, useState } from '../lib/preact.js';
import { refresh } from '../lib/resource.js';
import { Store, useStore } from '../lib/store.js';
import { CommandLine } from './command-line.js';
import { Fields, initialInputs, valuesOf } from './fields.js';
import { Failure } from './parts.js';

const NOTICE_MS = 6_000;

const current = new Store({ action: null, notice: null });

// A request is made for the virtual host that is shown, so no dialog may outlive its page.
addEventListener('hashchange', () => current.update({ action: null }));

/** A button that opens an action. `of` names its row for screen readers. */
export const ActionButton = ({ action, kind = '', of, children }) => html`
    <button class=${kind} aria-haspopup="dialog" onClick=${() => current.update({ action: action(), notice: null })}>
        ${children}${of != null && html`<span class="unseen"> ${of}</span>`}
    </button>`;

/** The open dialog, and the result of the last action. */
export function Actions() {
    const { action, notice } = useStore(current);
    useEffect(() => () => current.update({ action: null, notice: null }), []);
    useEffect(() => {
        const timer = notice && setTimeout(() => current.update({ notice: null }), NOTICE_MS);
        return () => clearTimeout(timer);
    }, [notice]);
    return html`
        ${action && html`<${Dialog} key=${action} action=${action} />`}
        <div class="notice" role="status">${notice && html`<p>${notice}</p>`}</div>`;
}

function Dialog({ action }) {
    const { title, verb, text, loss, name, fields = [] } = action;
    const all = name ? [...fields, { id: 'confirmation', label: `Type ${name} to confirm`, isWide: true }] : fields;
    const [inputs, setInputs] = useState(() => initialInputs(all));
    const values = valuesOf(fields, inputs);
    const { isBusy, error, mayBeDone, submit } = useSubmission(action, values);
    const mayRun = !isBusy && (!name || inputs.confirmation === name);
    const dialog = useRef();
    useLayoutEffect(() => {
        const element = dialog.current;
        element.showModal();

        // Closing gives the focus back to the button that has opened it.
        return () => element.close();
    }, []);
    function cancel(event) {
        event.preventDefault();
        current.update({ action: null });
        action.cancel?.();
    }

    return html`
        <dialog ref=${dialog} aria-labelledby="action-title" aria-describedby="action-text" onCancel=${cancel}>
            <form onSubmit=${event => (event.preventDefault(), mayRun && submit())}>
                <h2 id="action-title">${title}</h2>
                <div id="action-text">
                    ${text && html`<div>${text}</div>`}
                    ${loss && html`<p class="note critical">${loss}</p>`}
                </div>
                <${Fields} fields=${all} inputs=${inputs} onChange=${setInputs} />
                <${CommandLine} lines=${{ raftmq: action.command?.(values), curl: curl(action.request(values)) }} />
                <div class="dialog-end">
                    <div role="alert">
                        ${error && html`
                            <${Failure} error=${error}>${mayBeDone && 'The change may have been made.'}<//>`}
                    </div>
                    <div class="buttons">
                        <button type="button" onClick=${cancel}>Cancel</button>
                        <button class=${loss ? 'danger' : 'primary'} aria-disabled=${!mayRun}>
                            ${isBusy ? 'Working…' : verb}
                        </button>
                    </div>
                </div>
            </form>
        </dialog>`;
}

function useSubmission(action, values) {
    const [state, setState] = useState({});
    async function submit() {
        const request = action.request(values);
        const text = JSON.stringify(request);

        // Once an outcome was unknown, the same key makes all further attempts safe.
        const isRepeated = state.mayBeDone && state.text === text;
        const key = isRepeated ? state.key : newKey();
        setState({ isBusy: true });
        try {
            const answer = await (action.send ?? send)({ ...request, key: action.takesKey && key });
            const result = action.done(answer, values);
            const other = current.value.action === action ? null : current.value.action;
            current.update(typeof result === 'string' ? { action: other, notice: result } : { action: result });
        } catch (error) {
            setState({ error, text, key, mayBeDone: isRepeated || error.isOutcomeUnknown });
            if (current.value.action !== action) {
                current.update({ notice: `${action.title} has failed: ${error.message}.` });
            }
        }

        refresh();
    }

    return { ...state, submit };
}

const newKey = () => `console-${crypto.getRandomValues(new Uint32Array(4)).join('-')}`;
