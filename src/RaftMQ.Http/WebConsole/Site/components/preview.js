// What a change would do, as the node finds out on a copy of its state (docs/operations/trash.md#preview-a-change).
import { attempt } from '../lib/api.js';
import { count } from '../lib/format.js';
import { html, useEffect, useRef, useState } from '../lib/preact.js';

/** A preview costs the node some work, so it waits for a pause in the typing. */
const TYPING_MS = 300;

const MAX_LINES = 50;

/**
 * The request for the preview of a change.
 * @param {ApiRequest} request @returns {ApiRequest<Api.PreviewResponse>}
 */
function previewOf({ method, path, body }) {
    const target = path.startsWith('/api/')
        ? path.replace('/api/', '/api/previews/')
        : `${path}${path.includes('?') ? '&' : '?'}dryRun=true`;
    return { method, path: target, body };
}

/** @typedef {Resource<Api.PreviewResponse> & {confirm: (removesAll: boolean) => Promise<Effect>}} PreviewState */
/** @typedef {{holds: boolean, mayDrop: boolean, deadLettered?: number}} Effect */

/** Messages keep arriving, so a count may grow by this share before the user must confirm again. */
const TOLERANCE = 0.1;

const HARMS = /** @type {const} */ ([
    'dropped',
    'deadLettered',
    'permanent',
    'expiring',
    'refusing',
    'overdue',
    'passwordsReplaced',
    'rightsNarrowed',
]);

/** @param {Api.PreviewResponse} shown @param {Api.PreviewResponse} present @param {boolean} removesAll */
const isWorse = (shown, present, removesAll) =>
    Boolean(present.final && !shown.final)
    || HARMS.filter(harm => !removesAll || harm === 'permanent').some(
        harm => (present[harm] ?? 0) > (shown[harm] ?? 0) * (1 + TOLERANCE),
    );

/**
 * The preview of a change. It has neither `data` nor `error` until the response for this very request has come.
 * `confirm` repeats the preview just before the change. If the change would now do more harm, it shows the new preview.
 * @param {ApiRequest | false} change @returns {PreviewState}
 */
export function usePreview(change) {
    const path = change ? `${change.path} ${JSON.stringify(change.body)}` : undefined;
    const [result, setResult] = useState(/** @type {Resource<Api.PreviewResponse>} */ ({}));
    const delayMs = useRef(0);
    useEffect(() => {
        if (!change) {
            return undefined;
        }

        const stop = new AbortController();
        const timer = setTimeout(async () => {
            const found = await attempt(previewOf(change), stop.signal);
            if (!stop.signal.aborted) {
                setResult({ ...found, path });
            }
        }, delayMs.current);
        delayMs.current = TYPING_MS;
        return () => {
            stop.abort();
            clearTimeout(timer);
        };
    }, [path]);
    const shown = result.path === path ? result : {};
    async function confirm(/** @type {boolean} */ removesAll) {
        const { data } = change && shown.data ? await attempt(previewOf(change)) : {};
        const holds = !data || !shown.data || !isWorse(shown.data, data, removesAll);
        if (!holds) {
            setResult({ data, path });
        }

        const latest = data ?? shown.data;
        return { holds, mayDrop: isHarmful(latest), deadLettered: latest?.deadLettered };
    }

    return { ...shown, confirm };
}

/** @param {Api.PreviewResponse} [preview] */
export const isHarmful = preview =>
    preview != null
    && (!preview.complete
        || preview.final === true
        || preview.dropped + preview.passwordsReplaced + preview.rightsNarrowed > 0
        || (preview.expiring ?? preview.refusing ?? preview.overdue) != null);

/** @param {{resource: Resource<Api.PreviewResponse>}} props */
export function Preview({ resource: { data, error } }) {
    if (!data) {
        const text = error ? `No preview: ${error.detail || error.message}` : 'Finding out what this would do…';
        return html`<p class="hint">${text}</p>`;
    }

    // The summary counts the new objects.
    const changes = data.changes.filter(({ action, narrowsRights }) => action !== 'create' || narrowsRights);
    const more = changes.length - MAX_LINES + (changes.length === data.changes.length ? data.omitted : 0);
    return html`
        <div class="note preview ${isHarmful(data) ? 'warning' : ''}">
            <p><strong>Preview:</strong> ${data.summary}.</p>
            ${
                changes.length > 0
                && html`
                <ul tabindex="0" aria-label="Changes">
                    ${changes.slice(0, MAX_LINES).map(({ text }) => html`<li>${text}</li>`)}
                    ${more > 0 && html`<li>and ${count(more, 'further change')}</li>`}
                </ul>`
            }
        </div>`;
}
