// Requests to the public HTTP API of this node. Their types are in ../../api.d.ts.
import { detailOf } from './advice.js';
import { parseResponse } from './json.js';
import { queryOf, route } from './route.js';
import { Store } from './store.js';

/** The header Authorization, or null for the guest. `wasRefused`: the node no longer accepts it. */
export const credentials = new Store({ header: /** @type {string | null} */ (null), wasRefused: false });

/** A refusal, or a request without a response. The latter has the status 0. */
export class ApiError extends Error {
    /** @param {number} status @param {string} title */
    constructor(status, title, detail = '', code = '') {
        super(title);
        this.status = status;
        this.detail = detail;
        this.code = code;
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

/**
 * Makes a request, for example `api('GET /v1/queues/{queue}', { queue, diagnose: true })`. A parameter that the path does not
 * name goes into the query.
 */
export const api = /** @type {RequestBuilder<keyof Routes>} */ (requestOf);

/** Like `api`, in the virtual host that is shown. */
export const inHost = /** @type {RequestBuilder<RouteInHost>} */ (requestInHost);

/** @param {string} target @param {{}} [parameters] @param {{}} [body] @returns {ApiRequest} */
function requestOf(target, parameters = {}, body = undefined) {
    const [method, template] = target.split(' ');
    const query = new Map(Object.entries(parameters));
    const path = template.replace(/\{(\w+)\}/g, (_, parameter) => {
        const name = String(query.get(parameter));
        query.delete(parameter);

        // The browser would resolve these, and send the request to another route. With a line feed
        // the node refuses the name.
        return name === '.' || name === '..' ? `${name}%0A` : encodeURIComponent(name.toWellFormed());
    });
    return { method, path: path + queryOf(Object.fromEntries(query)), body };
}

/** @param {string} target @param {{}} [parameters] @param {{}} [body] */
function requestInHost(target, parameters, body) {
    const { vhost } = route.value;
    return requestOf(target, { ...parameters, vhost: vhost === '/' ? '' : vhost }, body);
}

/**
 * Sends a request, and returns the response if it has succeeded.
 * @param {ApiRequest} request @param {AbortSignal} [signal]
 */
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
    /** @type {RequestInit} */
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
    /** @type {Partial<Api.ProblemResponse> & Management.Problem} */
    const problem = await response.json().catch(() => ({}));
    const title = problem.title ?? (problem.reason ? 'The request was refused' : `The response was ${response.status}`);
    throw new ApiError(response.status, title, detailOf(problem) ?? problem.reason, problem.code);
}

/**
 * Sends a request, and returns its JSON. A node answers within 15 s, also without a leader.
 * @template Result
 * @param {ApiRequest<Result>} request
 * @param {AbortSignal} [signal]
 * @returns {Promise<Result>}
 */
export async function send(request, signal) {
    // The timeout ends with the head of the response, and an upload has none. So a slow link does not trip it.
    const silence = new AbortController();
    const timer = request.upload ? undefined : setTimeout(() => silence.abort(new DOMException('', 'TimeoutError')), 30_000);
    const stopped = signal ? AbortSignal.any([signal, silence.signal]) : silence.signal;
    const response = await open(request, stopped).finally(() => clearTimeout(timer));
    return response.text().then(parseResponse).catch(noAnswer);
}

/**
 * Like `send`, but returns an error instead of throwing it.
 * @template Result
 * @param {ApiRequest<Result>} request
 * @param {AbortSignal} [signal]
 * @returns {Promise<Resource<Result>>}
 */
export const attempt = (request, signal) =>
    send(request, signal).then(
        data => ({ data, readAt: Date.now() }),
        error => ({ error }),
    );

/**
 * Lets the browser save a blob as a file.
 * @param {Blob} blob @param {string} file
 */
export function save(blob, file) {
    const href = URL.createObjectURL(blob);
    Object.assign(document.createElement('a'), { href, download: file }).click();
    setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

/** @returns {never} */
function noAnswer() {
    throw new ApiError(0, 'The node does not respond', `Check that it runs, and that you can reach ${location.host}.`);
}
