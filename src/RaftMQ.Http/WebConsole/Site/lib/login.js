// The page exchanges the password for a token, and keeps only the token (src/RaftMQ.Http/WebConsole/README.md#design).
import { api, attempt, credentials, send } from './api.js';
import { route } from './route.js';
import { finishSignIn } from './sign-in.js';
import { Store } from './store.js';
import { current, hasUnreadResult } from './submission.js';

const TOKEN_KEY = 'raftmq.token';
const TOKEN = /^(rmq_[a-z\d]{16}_[a-f\d]{64}|eyJ[\w-]+\.[\w-]+\.[\w-]+)$/;
const RETRY_MS = 5_000;
const RETRY_AFTER_LIMIT_MS = 60_000;
/** @type {Role[]} */
const ROLES = ['none', 'monitor', 'operator', 'admin'];

/**
 * `user` is null without a login. `isKnown` is false until the node has first been asked.
 * @typedef {{user: (Api.WhoAmIResponse & {name: string}) | null, isKnown: boolean, notice: string | null}} Login
 */
export const login = new Store(/** @type {Login} */ ({ user: null, isKnown: false, notice: null }));

/** @type {number} */
let retry;

// An import may end the user's own login. Its report stays until the user has closed it.
for (const store of [credentials, current]) {
    store.subscribe(() => {
        if (credentials.value.wasRefused && login.value.user && !hasUnreadResult()) {
            forget('Your login has ended. Log in again.');
        }
    });
}

/**
 * Whether the user has at least this role.
 * @param {Role} role
 */
export const hasRole = (role = 'none') => ROLES.indexOf(login.value.user?.role ?? 'none') >= ROLES.indexOf(role);

/**
 * Whether the user has this kind of permission for any name in the virtual host that is shown. The node checks the name.
 * @param {'configure' | 'write' | 'read'} access
 */
export const may = access =>
    login.value.user?.permissions?.some(each => each.vhost === route.value.vhost && !['', '^$'].includes(each[access])) ?? true;

export const maySetPolicies = () => hasRole('operator') || Boolean(login.value.user?.policymaker);

/**
 * Takes over the present role and permissions of the user.
 * @param {Api.WhoAmIResponse} who
 */
export const updateUser = who => login.update({ user: { ...who, name: who.user }, isKnown: true, notice: null });

/** Continues with the token of a sign-in that is ending, or of this tab. Without one, it continues as the guest if it may. */
export async function resumeLogin() {
    try {
        const issued = await finishSignIn();
        if (issued) {
            use(`Bearer ${issued}`);
            await identify();
            sessionStorage.setItem(TOKEN_KEY, issued);
            return;
        }
    } catch (failure) {
        forget(noticeOf(failure));
        return;
    }

    const token = sessionStorage.getItem(TOKEN_KEY);
    use(token && `Bearer ${token}`);
    try {
        await identify();
    } catch (failure) {
        if (/** @type {ApiError} */ (failure).status === 401) {
            forget(token && 'Your login has ended. Log in again.');
        } else {
            login.update({ isKnown: true, notice: noticeOf(failure) });
        }
    }
}

/**
 * `secret` is a password or a token.
 * @param {string} name @param {string} secret
 */
export async function logIn(name, secret) {
    use(`Basic ${btoa(String.fromCharCode(...new TextEncoder().encode(`${name}:${secret}`)))}`);
    sessionStorage.removeItem(TOKEN_KEY);
    try {
        await exchangeForToken();
        await identify();
        if (TOKEN.test(secret)) {
            // A token gets no other token in exchange. Without it, a reload would continue as the guest.
            sessionStorage.setItem(TOKEN_KEY, secret);
        }
    } catch (error) {
        use(null);
        throw error;
    }
}

export async function logOut() {
    // Only the provider could revoke a JWT.
    const revoked = credentials.value.header?.startsWith('Bearer eyJ') ? null : send(api('DELETE /v1/login'));
    forget(null);
    await revoked?.catch(() => login.update({ notice: 'The token could not be revoked. It expires within 12 hours.' }));
}

// A cluster without a leader cannot store a token, and that is when people need the console. Then
// the secret stays in the memory of the page, until a later attempt gets a token.
async function exchangeForToken() {
    const { header } = credentials.value;
    const { data, error } = await attempt(api('POST /v1/login'));
    const token = data?.token;
    if (error?.status === 401) {
        throw error;
    }

    // The user may have logged out since.
    if (header !== credentials.value.header) {
        return;
    }

    if (token) {
        sessionStorage.setItem(TOKEN_KEY, token);
        use(`Bearer ${token}`);
    } else if (error) {
        // After a 401 the subscription above ends the login.
        retry = setTimeout(() => exchangeForToken().catch(() => {}), error.isOutage ? RETRY_MS : RETRY_AFTER_LIMIT_MS);
    }
}

async function identify() {
    updateUser(await send(api('GET /v1/whoami')));
}

/** @param {unknown} failure */
function noticeOf(failure) {
    const { message, detail } = /** @type {ApiError} */ (failure);
    return `${message}. ${detail}`;
}

/** @param {string | null} notice */
function forget(notice) {
    sessionStorage.removeItem(TOKEN_KEY);
    login.update({ user: null, isKnown: true, notice });
    use(null);
}

/** @param {string | null} header */
function use(header) {
    clearTimeout(retry);
    credentials.update({ header, wasRefused: false });
}
