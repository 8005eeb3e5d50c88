// The channels and connections that the nodes have closed, and the logins and requests that they have refused.
import { api } from '../lib/api.js';
import { clock, count, number } from '../lib/format.js';
import { hasRole } from '../lib/login.js';
import { html } from '../lib/preact.js';
import { useResource } from '../lib/resource.js';
import { link } from '../lib/route.js';
import { Badge, Card } from './parts.js';

const RECENT_MINUTES = 10;
const FEW = 3;
const REPEATED = 3;

/**
 * The latest errors that are not routine. Those that a known user gets again and again come first, and set `isRepeated`.
 * A mistyped password and a port scanner do not set it.
 * @param {number} [nowMs] The time of the node, because the clock of the browser may differ.
 */
export function useRecentClientErrors(nowMs = Date.now()) {
    const { data } = useResource(api('GET /v1/client-errors'), { refreshMs: 5_000 });
    const recent = (data?.errors ?? []).filter(({ routine, lastMs = 0 }) => !routine && nowMs - lastMs < RECENT_MINUTES * 60_000);

    // One fault can make many groups: a service has several hosts, and a text may have a new queue name each time.
    const repeated = [
        ...Map.groupBy(
            recent.filter(each => each.user),
            each => `${each.code} ${each.user}`,
        ).values(),
    ]
        .filter(same => same.reduce((sum, each) => sum + (each.count ?? 1), 0) >= REPEATED)
        .flat();
    return { recent: [...new Set([...repeated, ...recent])], isRepeated: repeated.length > 0 };
}

/**
 * For the overview. Shows nothing if there are no errors.
 * @param {{recent: Api.ClientErrorReport[]}} props
 */
export function RecentClientErrors({ recent }) {
    // A user without the role monitor has no page of connections.
    const shown = hasRole('monitor') ? recent.slice(0, FEW) : recent;
    return (
        recent.length > 0
        && html`
        <${Card} title="Client errors" hint="In the last ${RECENT_MINUTES} minutes."
            buttons=${
                hasRole('monitor')
                && html`
                <a href=${link('connections', '', { errors: 'all' })}>
                    Show all${recent.length > FEW && ` ${number(recent.length)}`}
                </a>`
            }>
            <${ErrorList} errors=${shown} />
        <//>`
    );
}

/**
 * For the page of connections. It shows only a few errors at first, so that the connections stay in view.
 * @param {{search: string, showsAll: boolean}} props
 */
export function ClientErrors({ search, showsAll }) {
    const { data } = useResource(api('GET /v1/client-errors', { search }));
    const errors = data?.errors ?? [];
    return (
        errors.length > 0
        && html`
        <${Card} title="Client errors" hint="Closed channels and connections, and refused logins, in the last hour."
            buttons=${
                errors.length > FEW
                && html`
                <a href=${link('connections', '', { search, errors: !showsAll && 'all' })}>
                    ${showsAll ? 'Show fewer' : `Show all ${number(errors.length)}`}
                </a>`
            }>
            ${showsAll && data?.truncated && html`<p class="note">There are more errors. Search to find them.</p>`}
            <${ErrorList} errors=${showsAll ? errors : errors.slice(0, FEW)} />
        <//>`
    );
}

/** @param {{errors: Api.ClientErrorReport[]}} props */
const ErrorList = ({ errors }) => html`
    <ul class="problems">
        ${errors.map(
            error => html`
            <li>
                <${Badge} tone=${error.routine ? '' : 'warning'}>${codeOf(error)}<//>
                <div><p class="cause">${error.text}</p><p>${detailsOf(error)}</p></div>
            </li>`,
        )}
    </ul>`;

/** @param {Api.ClientErrorReport} error */
function codeOf({ code, condition, protocol }) {
    const shown = code ?? condition?.split(':').pop() ?? 'closed';
    return code && protocol === 'mqtt' ? `0x${code.toString(16).toUpperCase()}` : shown;
}

/** @param {Api.ClientErrorReport} error */
function detailsOf({
    kind,
    protocol,
    routine,
    count: times = 1,
    lastMs = 0,
    firstMs = lastMs,
    user,
    vhost,
    address,
    clientName,
    node,
}) {
    const [subject, action] = kind.split('-');
    return [
        `${count(times, subject === 'publish' ? 'message' : subject)} ${action}${routine ? ' (routine)' : ''}`,
        times > 1 ? `${clock(firstMs)} to ${clock(lastMs)}` : clock(lastMs),
        user && `user ${user}${vhost ? ` in ${vhost}` : ''}`,
        `${clientName || `${protocol.toUpperCase().replace('10', ' 1.0')} client`} at ${address}, node ${node}`,
    ]
        .filter(Boolean)
        .join(' · ');
}
