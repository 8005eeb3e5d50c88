// Bindings as a picture: exchanges on the left, a row for each routing key, targets on the right.
// The boxes are HTML, so that they are links and fit any width. Only the curves are SVG.
import { html } from '../lib/preact.js';
import { link } from '../lib/route.js';

const ROW = 46;

/** @typedef {{name: string, isQueue?: boolean, y?: number, rows?: number[]}} Box */
/** @typedef {{key: string, isAlternate?: boolean, source?: Box, target?: Box, y?: number}} Row */

/**
 * The routing key of a binding, or the headers that it compares.
 * @param {Partial<Api.BindingResponse>} binding
 */
export function conditionOf({ routingKey, headers, match }) {
    const pairs = Object.entries(headers ?? {}).map(([name, value]) => `${name}=${JSON.stringify(value)}`);
    return pairs.length > 0 ? `${match} of ${pairs.join(', ')}` : routingKey;
}

/**
 * `exchanges` maps names to their settings, as far as they are known.
 * @param {{bindings: Api.BindingResponse[], exchanges: Map<string, Api.ExchangeResponse>}} props
 */
export function RoutingPicture({ bindings, exchanges }) {
    const { rows, sources, targets } = layOut(bindings, exchanges);
    const height = ROW * Math.max(rows.length, ...targets.map(target => target.y + 1));
    const at = (/** @type {number} */ y) => ({ top: `${ROW * (y + 0.5)}px` });
    const curve = (/** @type {Row} */ { source, y, target }) => {
        const [from, via, to] = [source.y, y, target.y].map(row => ROW * (row + 0.5));
        return `M27 ${from}C33 ${from} 32 ${via} 38 ${via}H62C68 ${via} 67 ${to} 73 ${to}`;
    };

    /** @param {string} side @param {Box} box */
    const box = (side, { name, isQueue, y }) => html`
        <a class="box ${side} ${isQueue ? 'queue' : 'exchange'}" style=${at(y)} title=${name}
            href=${link(isQueue ? 'queues' : 'exchanges', name)}>
            <span>${name}</span><small>${isQueue ? 'queue' : (exchanges.get(name)?.type ?? 'exchange')}</small>
        </a>`;
    return html`
        <div class="picture" style=${{ height: `${height}px` }} role="group"
            aria-label="A picture of the bindings. The table after it has the same content.">
            <svg viewBox="0 0 100 ${height}" preserveAspectRatio="none" aria-hidden="true">
                ${rows.map(row => html`<path d=${curve(row)} class=${row.isAlternate ? 'alternate' : ''} />`)}
            </svg>
            ${sources.map(source => box('source', source))}
            ${rows.map(({ key, y }) => key && html`<code style=${at(y)} title=${key}>${key}</code>`)}
            ${targets.map(target => box('target', target))}
        </div>`;
}

/** @param {Api.BindingResponse[]} bindings @param {Map<string, Api.ExchangeResponse>} exchanges */
function layOut(bindings, exchanges) {
    /** @type {[Row[], Box[], Map<string, Box>]} */
    const [rows, sources, targets] = [[], [], new Map()];

    /** @param {Box} source @param {string} name @param {boolean} isQueue @param {Row} row */
    function addRow(source, name, isQueue, row) {
        const id = `${isQueue} ${name}`;
        const target = targets.get(id) ?? { name, isQueue, rows: [] };
        targets.set(id, target);
        target.rows.push(rows.length);
        rows.push({ ...row, source, target, y: rows.length });
    }

    for (const [name, own] of Map.groupBy(bindings, binding => binding.exchange)) {
        const [source, first] = [/** @type {Box} */ ({ name }), rows.length];
        for (const each of own) {
            addRow(source, each.queue ?? each.toExchange, each.queue != null, { key: conditionOf(each) });
        }
        const alternate = exchanges.get(name)?.alternateExchange;
        if (alternate) {
            addRow(source, alternate, false, { key: 'no match', isAlternate: true });
        }

        source.y = (first + rows.length - 1) / 2;
        sources.push(source);
    }

    // A target is at the mean height of its rows, and moves down if that place is taken.
    const mean = (/** @type {Box} */ target) => target.rows.reduce((sum, row) => sum + row) / target.rows.length;
    const sorted = [...targets.values()].sort((a, b) => mean(a) - mean(b));
    for (const [index, target] of sorted.entries()) {
        target.y = Math.max(mean(target), (sorted[index - 1]?.y ?? -1) + 1);
    }
    return { rows, sources, targets: sorted };
}
