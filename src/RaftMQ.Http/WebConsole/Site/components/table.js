// Lists. Their search, order and page are parameters of the address, so a link keeps them.
import { number, visible } from '../lib/format.js';
import { html } from '../lib/preact.js';
import { route, setParameters } from '../lib/route.js';
import { useStore } from '../lib/store.js';
import { Empty } from './parts.js';

export const PAGE_SIZE = 50;

const FAULTS_FIRST = { sort: 'state', order: 'desc' };

/** A text up to this length, such as a time, an address or a name, stays in one line. */
const SHORT_TEXT = 32;

/** @param {unknown} content */
const whole = content =>
    typeof content === 'string' && content.length <= SHORT_TEXT ? html`<span class="whole">${visible(content)}</span>` : content;

/** The parameters `search`, `sort`, `order`, `offset` and `limit` for a request. */
export function useListParameters(offsetName = 'offset') {
    const { page, parameters } = useStore(route);
    const { search = '', [offsetName]: offset } = parameters;
    const { sort, order } = parameters.sort || page !== 'queues' ? parameters : FAULTS_FIRST;
    const ordering = /** @type {Pick<QueueListParameters, 'sort' | 'order'>} */ ({ sort, order });
    return { search, ...ordering, offset: Math.max(0, parseInt(offset, 10) || 0), limit: PAGE_SIZE };
}

/**
 * The first column names the row. `buttons` returns the actions of a row.
 * On a phone each row becomes a block, with the titles beside the values.
 * @template Row
 * @param {{rows: Row[], rowKey: (row: NoInfer<Row>) => unknown, columns: Column<NoInfer<Row>>[],
 *     buttons?: IfAny<(row: NoInfer<Row>) => unknown>, empty?: string}} props
 */
export function Table({ rows, rowKey, columns, buttons, empty }) {
    const [first, ...others] = columns;
    return rows.length === 0
        ? html`<${Empty}>${empty}<//>`
        : html`
        <table class=${first.sort ? 'sortable' : ''}>
            <thead>
                <tr>
                    ${columns.map(column => html`<${Title} ...${column} />`)}
                    ${buttons && html`<th scope="col"><span class="unseen">Actions</span></th>`}
                </tr>
            </thead>
            <tbody>
                ${rows.map(
                    row => html`
                    <tr key=${rowKey(row)}>
                        <th scope="row">${whole(first.cell(row))}</th>
                        ${others.map(
                            ({ title, cell, isNumber, isMinor }) => html`
                            <td class="${isNumber ? 'number' : ''} ${isMinor?.(row) ? 'minor' : ''}" data-title=${title}>
                                ${whole(cell(row))}
                            </td>`,
                        )}
                        ${buttons && html`<td class="row-buttons">${buttons(row)}</td>`}
                    </tr>`,
                )}
            </tbody>
        </table>`;
}

/** @param {Column<never>} props */
function Title({ title, isNumber, sort }) {
    const { sort: current = 'name', order = 'asc' } = useListParameters();
    const isCurrent = sort === current;
    const next = (isCurrent ? order === 'asc' : sort !== 'name') ? 'desc' : 'asc';
    return html`
        <th scope="col" class=${isNumber ? 'number' : ''} aria-sort=${isCurrent ? `${order}ending` : null}>
            ${sort ? html`<button onClick=${() => setParameters({ sort, order: next, offset: 0 })}>${title}</button>` : title}
        </th>`;
}

/** @param {{label: string}} props */
export function Search({ label }) {
    const { search } = useListParameters();
    return html`
        <input type="search" aria-label=${label} placeholder=${label} value=${search} autocapitalize="off" spellcheck=${false}
            onInput=${event => setParameters({ search: event.target.value, offset: 0, second: 0, from: '' })} />`;
}

/** @param {{total: number, offsetName?: string}} props A second list on a page has the offset `second`. */
export function Pager({ total, offsetName = 'offset' }) {
    const { offset } = useListParameters(offsetName);
    const last = PAGE_SIZE * Math.max(0, Math.ceil(total / PAGE_SIZE) - 1);

    // A disabled button would lose the focus.
    /** @param {string} label @param {number} target */
    const button = (label, target) => html`
        <button aria-disabled=${target === offset} onClick=${() => setParameters({ [offsetName]: target })}>${label}</button>`;
    const range = offset < total ? `${number(offset + 1)}–${number(Math.min(total, offset + PAGE_SIZE))}` : 'None';
    return (
        (total > PAGE_SIZE || offset > 0)
        && html`
        <div class="pager">
            <span role="status">${range} of ${number(total)}</span>
            <div class="buttons">
                ${button('First', 0)}
                ${button('Previous', Math.min(last, Math.max(0, offset - PAGE_SIZE)))}
                ${button('Next', Math.min(last, offset + PAGE_SIZE))}
                ${button('Last', last)}
            </div>
        </div>`
    );
}

/**
 * The pager of a list whose pages begin at a name. The parameter `from` of the address has that name.
 * @param {{next: Maybe<string>}} props
 */
export function CursorPager({ next }) {
    const { from } = useStore(route).parameters;
    return (
        (from || next)
        && html`
        <div class="pager">
            <span role="status">${from ? `From ${from}` : 'The first page'}</span>
            <div class="buttons">
                <button aria-disabled=${!from} onClick=${() => setParameters({ from: '' })}>First</button>
                <button aria-disabled=${!next} onClick=${() => setParameters({ from: next ?? from })}>Next</button>
            </div>
        </div>`
    );
}
