// Every change goes through this dialog. It shows the command that does the same, and for a
// dangerous change what is lost. `Action` in ../../console.d.ts describes the properties of an action.
import { watchDrops } from '../actions/trash.js';
import { curl } from '../lib/command.js';
import { html, useEffect, useLayoutEffect, useRef, useState } from '../lib/preact.js';
import { required } from '../lib/required.js';
import { useResource } from '../lib/resource.js';
import { route } from '../lib/route.js';
import { useStore } from '../lib/store.js';
import { closeAction, current, useSubmission } from '../lib/submission.js';
import { CommandLine } from './command-line.js';
import { Fields, initialInputs, valuesOf } from './fields.js';
import { Failure } from './parts.js';
import { Preview, usePreview } from './preview.js';

const NOTICE_MS = 6_000;
const UNDO_MS = 30_000;

/**
 * A button that opens an action, if the user may do it. `of` names its row for screen readers.
 * @param {{action: () => AnyAction, kind?: string, of?: string, children: unknown}} props
 */
export function ActionButton({ action, kind = '', of, children }) {
    const button = useRef(/** @type {HTMLElement | null} */ (null));
    useLayoutEffect(() => {
        const element = button.current;
        return () => element === document.activeElement && focusPage();
    }, []);
    return (
        action().isAllowed !== false
        && html`
        <button ref=${button} class=${kind} aria-haspopup="dialog"
            onClick=${() => current.update({ action: action(), result: null })}>
            ${children}${of != null && html`<span class="unseen"> ${of}</span>`}
        </button>`
    );
}

/**
 * The open dialog, and the result of the last action. `vhost` is that of the page, if any.
 * @param {{vhost: IfAny<string>}} props
 */
export function Actions({ vhost }) {
    const { action, result } = useStore(current);
    useEffect(() => () => current.update({ action: null, result: null }), []);
    useEffect(() => {
        const shownMs = result?.undo ? UNDO_MS : NOTICE_MS;
        const timer = result ? setTimeout(() => current.update({ result: null }), shownMs) : undefined;
        return () => clearTimeout(timer);
    }, [result]);
    const undo = (!result?.vhost || result.vhost === route.value.vhost) && result?.undo;
    const View = action?.request ? Dialog : Result;
    return html`
        ${action && html`<${View} key=${action} action=${action} vhost=${vhost} />`}
        <div class="notice" role="status">
            ${result && html`<p>${result.notice}${undo && html`<${ActionButton} action=${undo}>Undo<//>`}</p>`}
        </div>`;
}

/** @param {{action: AnyAction, vhost: IfAny<string>}} props */
const Result = ({ action: { title, text } }) => html`
    <dialog ref=${useModal()} aria-labelledby="action-title" onCancel=${closeAction}>
        <form>
            <h2 id="action-title">${title}</h2>
            ${text}
            <div class="dialog-end"><div class="buttons"><button type="button" onClick=${closeAction}>Close</button></div></div>
        </form>
    </dialog>`;

/** @param {{action: AnyAction, vhost: IfAny<string>}} props */
function Dialog({ action, vhost }) {
    const { title, verb, text, reads, fields: allFields = [] } = action;
    const { data: now, error: readError } = useResource(reads, { ignoresPause: true });
    const [edits, setEdits] = useState(/** @type {Inputs} */ ({}));
    /** @type {readonly Field[]} */
    const fields = typeof allFields === 'function' ? allFields(edits, now) : allFields;
    /** @type {Inputs} */
    const inputs = { ...initialInputs(fields), confirmation: '', ...edits };
    const onChange = (/** @type {Inputs} */ _, /** @type {Inputs} */ edit) => setEdits(old => ({ ...old, ...edit }));
    const values = valuesOf(fields, inputs);
    const isValid = !Object.values(values).some(Number.isNaN);
    const loss = typeof action.loss === 'function' ? action.loss(values, now) : action.loss;
    const name = loss && action.name;
    const request = required(action.request)(values, now);
    const isRead = !reads || Boolean(now && !readError);
    const { previews } = action;
    const preview = usePreview(Boolean(previews && isValid && (!reads || now)) && request);
    const { isBusy, error, mayBeDone, submit } = useSubmission(action, request, { values, now, vhost, preview, watchDrops });

    // A preview that has failed does not prevent the change: the operator may need it most while the node is in trouble.
    const isPreviewed = !previews || Boolean(preview.data ?? preview.error);
    const mayRun = !isBusy && isValid && isRead && isPreviewed && (!name || inputs.confirmation === name);
    const failure = !isBusy && (readError ?? (error && withLabels(error, fields)));
    const shownPreview = html`<${Preview} resource=${preview} />`;
    const lines = { raftmq: action.command?.(values, now), curl: action.curl?.(values) ?? curl(request) };

    // With the focus on a checkbox, a space in the typed name would switch on an option such as "permanent".
    const hasFocus = fields.every(({ kind }) => kind === 'flag');
    const confirmation = name ? [{ id: 'confirmation', label: `Type ${name} to confirm`, isWide: true, hasFocus }] : [];
    const onCancel = (/** @type {Event} */ event) => {
        event.preventDefault();
        closeAction();
    };
    const onSubmit = (/** @type {Event} */ event) => {
        event.preventDefault();
        if (mayRun) {
            submit();
        }
    };
    return html`
        <dialog ref=${useModal()} aria-labelledby="action-title" aria-describedby="action-host action-text action-loss"
            onCancel=${onCancel}>
            <form onSubmit=${onSubmit}>
                <div>
                    <h2 id="action-title">${title}</h2>
                    <p id="action-host" class="hint">${vhost && html`In the virtual host <strong>${vhost}</strong>`}</p>
                </div>
                <div id="action-text">${text && html`<div>${text}</div>`}</div>
                <${Fields} fields=${fields} inputs=${inputs} onChange=${onChange} />
                <div id="action-loss" aria-live="polite">${loss && html`<p class="note critical">${loss}</p>`}</div>
                ${previews && isValid && html`<div id="action-preview" aria-live="polite">${shownPreview}</div>`}
                <${Fields} fields=${confirmation} inputs=${inputs} onChange=${onChange} />
                ${isValid && html`<${CommandLine} lines=${lines} />`}
                <div class="dialog-end">
                    <div role="alert">
                        ${failure && html`<${Failure} error=${failure}>${mayBeDone && 'The change may have been made.'}<//>`}
                    </div>
                    <div class="buttons">
                        ${isBusy && html`<span class="hint">The request was sent. Closing this dialog does not cancel it.</span>`}
                        <button type="button" onClick=${closeAction}>${isBusy ? 'Close' : 'Cancel'}</button>
                        <button class=${loss ? 'danger' : 'primary'} aria-disabled=${!mayRun}>
                            ${isBusy ? 'Working…' : verb}
                        </button>
                    </div>
                </div>
            </form>
        </dialog>`;
}

/**
 * An error names a field of the request, such as `expiresInMs`. The user knows it by the label of its input.
 * @param {ApiError} error @param {readonly Field[]} fields
 */
const withLabels = ({ message, detail }, fields) => ({
    message,
    detail: detail.replace(/\b[a-z]+[A-Z]\w*/gi, word => {
        const field = fields.find(({ id }) => /[A-Z]/.test(id) && id.toLowerCase() === word.toLowerCase());
        return field ? `"${field.label}"` : word;
    }),
});

function useModal() {
    const dialog = useRef(/** @type {HTMLDialogElement | null} */ (null));
    useLayoutEffect(() => {
        const element = required(dialog.current);
        element.showModal();
        return () => {
            // Closing gives the focus back to the button that has opened it, if that still exists.
            element.close();
            if (document.activeElement === document.body || element.contains(document.activeElement)) {
                focusPage();
            }
        };
    }, []);
    return dialog;
}

const focusPage = () => document.querySelector('main')?.focus({ preventScroll: true });
