// Requests to the public HTTP API of this node. A request is `{method, path, body, key}`.
// `upload` is a file with JSON, instead of `body`.
// With `keepalive` it is still sent when the tab closes.
import { queryOf, route } from './route.js';
import { Store } from './store.js';

/** The header Authorization, or null for the guest. `wasRefused`: the node no longer accepts it. */
export const credentials = new Store({ header: null, wasRefused: false });

/** A refusal, or a request without a response. The latter has the status 0. */
export class ApiError extends Error {
    constructor(status, title, detail = '') {
        super(title);
        Object.assign(this, { status, detail });
    }

    /** Whether the node or the cluster has failed, and not the request. */
    get isOutage() {
        return this.status === 0 || this.status >= 500;
    }

    /** Whether the request may have been executed. */
    get isOutcomeUnknown() {
        return this.status === 0 || this.status === 502 || this.status === 504;
    }
}

/** A template tag for paths. It encodes the names in them. */
export function path(parts, ...names) {
    // The browser would resolve these, and send the request to another route. With a line feed
    // the node refuses the name.
    const encode = name => (name === '.' || name === '..' ? `${name}%0A` : encodeURIComponent(String(name).toWellFormed()));
    return String.raw(parts, ...names.map(encode));
}

/** A path in the virtual host that is shown. */
export function inHost(target, parameters = {}) {
    const { vhost } = route.value;
    return target + queryOf({ ...parameters, vhost: vhost === '/' ? '' : vhost });
}

/** Sends a request, and returns the response if it has succeeded. */
export async function open({ method = 'GET', path: target, body, upload, key, keepalive }, signal) {
    const { header } = credentials.value;
    const isManagement = target.startsWith('/api/');

    // As in RabbitMQ, the management API wants credentials also from the guest.
    const authorization = header ?? (isManagement && `Basic ${btoa('guest:guest')}`);
    const headers = {
        ...(authorization && { Authorization: authorization }),
        ...((body || upload) && { 'Content-Type': 'application/json' }),
        ...(key && { 'Idempotency-Key': key }),
    };

    // With 'omit', the browser does not show its own dialog for a password.
    const options = { method, headers, signal, keepalive, credentials: 'omit', cache: 'no-store' };
    const response = await fetch(target, { ...options, body: upload ?? (body && JSON.stringify(body)) }).catch(noAnswer);
    if (response.ok) {
        return response;
    }

    // The management API also uses 401 for a missing role.
    if (response.status === 401 && !isManagement && header === credentials.value.header) {
        credentials.update({ wasRefused: true });
    }

    // The errors of the management API have only a `reason`.
    const problem = await response.json().catch(() => ({}));
    const title = problem.title ?? (problem.reason ? 'The request was refused' : `The response was ${response.status}`);
    throw new ApiError(response.status, title, problem.detail ?? problem.reason);
}

/** Sends a request, and returns its JSON. A node answers within 15 s, also without a leader. */
export async function send(request, signal) {
    const deadline = AbortSignal.timeout(30_000);
    const response = await open(request, signal ? AbortSignal.any([signal, deadline]) : deadline);
    return response.json().catch(noAnswer);
}

/** Lets the browser save a blob as a file. */
export function save(blob, file) {
    const href = URL.createObjectURL(blob);
    Object.assign(document.createElement('a'), { href, download: file }).click();
    setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

function noAnswer() {
    throw new ApiError(0, 'The node does not respond', `Check that it runs, and that you can reach ${location.host}.`);
}
