import { api } from '../lib/api.js';
import { raftmq } from '../lib/command.js';
import { login } from '../lib/login.js';
import { html } from '../lib/preact.js';
import { route } from '../lib/route.js';
import { defineAction } from '../lib/submission.js';
import { withUnit } from '../lib/units.js';

const TOKEN_MS = 90 * 86_400_000;

const ENDS_GUEST =
    'Clients without credentials, also this page, may be refused from now on. The setting security.guest of each node decides.';

const ROLES = {
    none: 'none: only what its permissions allow',
    monitor: 'monitor: also sees the cluster and the connections',
    operator: 'operator: also transfers leadership, changes limits and policies',
    admin: 'admin: everything',
};

/** @param {Role} [value] */
const roleField = value => /** @type {const} */ ({ id: 'role', label: 'Role', options: ROLES, value, isWide: true });

/** @param {string} label @param {string} hint */
const passwordField = (label, hint) => /** @type {const} */ ({ id: 'password', label, kind: 'password', hint, isWide: true });

export const addUser = () =>
    defineAction({
        title: 'Add a user',
        verb: 'Add',
        text: 'After you add the user, press Permit to give the user access to queues. Administrators always have access.',
        fields: [
            { id: 'name', label: 'Name', isRequired: true, isWide: true },
            passwordField('Password', 'At least 8 characters. Without a password, the user needs a token or a certificate.'),
            roleField(),
        ],
        loss: ({ name }) => (name === 'guest' ? ENDS_GUEST : ''),
        request: ({ name = 'NAME', ...body }) => api('PUT /v1/users/{user}', { user: name }, body),
        command: ({ name = 'NAME', role, password }) =>
            raftmq('user add', [name], { role, [password ? 'passwordStdin' : 'noPassword']: true }),
        done: ({ user, role }) => `Added ${user}.${role === 'admin' ? '' : ' Press Permit to give the user access to queues.'}`,
    });

/** @param {Api.UserResponse} shown */
export function changeUser(shown) {
    const { user: name } = shown;

    /** @param {Role} [role] @param {Api.UserResponse} [now] */
    const ifChanged = (role, now = shown) => (role === now.role ? undefined : role);
    return defineAction({
        title: `Change ${name}`,
        verb: 'Save',
        reads: api('GET /v1/users/{user}', { user: name }),
        fields: (_, /** @type {Api.UserResponse} */ now = shown) =>
            /** @type {const} */ ([
                roleField(now.role),
                passwordField('New password', 'Leave it empty to keep the password. A new password logs the user out.'),
            ]),
        request: ({ role, password }, now) =>
            api('PATCH /v1/users/{user}', { user: name }, { role: ifChanged(role, now), password }),
        command: ({ role, password }, now) =>
            raftmq('user set', [name], { role: ifChanged(role, now), passwordStdin: password && true }),
        done: ({ user, role }) => `Changed ${user}, who has the role ${role}.`,
    });
}

/** @param {string} name */
export const removeUser = name =>
    defineAction({
        title: `Remove ${name}`,
        verb: 'Remove',
        previews: true,
        loss:
            'The user, its permissions and its tokens will be lost, and its connections will be closed.'
            + (name === login.value.user?.name ? ' You are this user.' : ''),
        name,
        request: () => api('DELETE /v1/users/{user}', { user: name }),
        command: () => raftmq('user remove', [name]),
        done: () => `Removed ${name}.`,
    });

/**
 * Without `current`, the user chooses the virtual host. The inputs show the present patterns in that virtual host.
 * @param {string} name @param {Api.PermissionResponse} [current]
 */
export function setPermission(name, current) {
    /**
     * @type {<Id extends keyof Api.PermissionResponse>(id: Id, label: string, hint: string, value?: string) => Field & {id: Id}}
     */
    const pattern = (id, label, hint, value) => ({ id, label, hint, value, placeholder: 'nothing', isWide: true });
    const hostField = /** @type {const} */ ({
        id: 'vhost',
        label: 'Virtual host',
        value: route.value.vhost,
        isRequired: true,
        isWide: true,
    });
    const usual = current?.vhost ?? '/';
    return defineAction({
        title: `Permissions of ${name}${current ? ` in ${current.vhost}` : ''}`,
        verb: 'Save',
        text:
            'Each field is a regular expression for the names of queues and exchanges. ".*" matches all names, '
            + 'and "^mail" matches names that begin with mail. An empty field allows nothing.',
        reads: api('GET /v1/users/{user}', { user: name }),
        fields(edits, /** @type {Api.UserResponse | undefined} */ now) {
            const vhost = current?.vhost ?? edits.vhost ?? hostField.value;
            const present = now ? now.permissions.find(each => each.vhost === (vhost || usual)) : current;
            return [
                ...(current ? [] : [hostField]),
                pattern('configure', 'Configure', 'Create, change and delete.', present?.configure),
                pattern('write', 'Write', 'Publish.', present?.write),
                pattern('read', 'Read', 'Receive, look at messages, purge and redrive.', present?.read),
            ];
        },
        request: ({ vhost = usual, ...body }) => api('PUT /v1/users/{user}/permissions/{vhost}', { user: name, vhost }, body),
        command: ({ vhost = usual, configure = null, write = null, read = null }) =>
            raftmq('user set', [name], { vhost, configure, write, read }),
        done: () => `Changed the permissions of ${name}.`,
    });
}

/** @param {string} name @param {string} vhost */
export const revokePermission = (name, vhost) =>
    defineAction({
        title: `Revoke the permissions of ${name}`,
        verb: 'Revoke',
        previews: true,
        loss: `${name} will lose access to the virtual host ${vhost}, and its connections there will be closed.`,
        request: () => api('DELETE /v1/users/{user}/permissions/{vhost}', { user: name, vhost }),
        command: () => raftmq('user set', [name], { vhost, revoke: true }),
        done: () => `Revoked the permissions of ${name}.`,
    });

/** @param {string} user */
export const createToken = user =>
    defineAction({
        title: `Create a token for ${user}`,
        verb: 'Create',
        text: 'A program logs in with the token as its password. It gets the role and the permissions of the user.',
        fields: [
            { id: 'description', label: 'Description' },
            { id: 'expiresInMs', label: 'Valid for', kind: 'duration', value: TOKEN_MS, isRequired: true },
        ],
        request: values => api('POST /v1/tokens', {}, { user, ...values }),
        command: ({ description, expiresInMs = TOKEN_MS }) =>
            raftmq('token create', [user], { description, expires: withUnit('duration', expiresInMs).replace(/ (m)in| /, '$1') }),
        done: ({ token }) => ({
            title: `The token of ${user}`,
            text: html`<p>Copy the token now. It cannot be shown again.</p><p class="note secret"><code>${token}</code></p>`,
        }),
    });

/** @param {Api.TokenResponse} token */
export const revokeToken = ({ id, user }) =>
    defineAction({
        title: `Revoke the token ${id}`,
        verb: 'Revoke',
        previews: true,
        loss: `Clients that log in as ${user} with this token will be refused. The token cannot be restored.`,
        request: () => api('DELETE /v1/tokens/{id}', { id }),
        command: () => raftmq('token revoke', [id]),
        done: () => 'Revoked the token.',
    });
