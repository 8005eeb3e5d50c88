import { addUser, changeUser, createToken, removeUser, revokePermission, revokeToken, setPermission } from '../actions/users.js';
import { ActionButton } from '../components/action.js';
import { Badge, Card, Heading, Loaded } from '../components/parts.js';
import { Pager, Search, Table, useListParameters } from '../components/table.js';
import { api } from '../lib/api.js';
import { time, visible } from '../lib/format.js';
import { html } from '../lib/preact.js';
import { useResource } from '../lib/resource.js';
import { link } from '../lib/route.js';

// The routes send all users and tokens at once, so they are read less often.
const REFRESH_MS = 5_000;

/** @typedef {Api.PermissionResponse & {user: string}} Permission */

/** @param {string} title @param {keyof Permission} id @returns {Column<Permission>} */
const pattern = (title, id) => ({
    title,
    cell: each => (each[id] ? html`<code>${each[id]}</code>` : html`<span class="faint">nothing</span>`),
});

/** @type {Column<Api.UserResponse>[]} */
const USERS = [
    {
        title: 'Name',
        cell: ({ user, role, permissions }) => html`
            <a href=${link('users', user)}>${visible(user)}</a>
            ${role === 'none' && permissions.length === 0 && html` <${Badge} tone="warning">no permission yet<//>`}`,
    },
    { title: 'Role', cell: ({ role }) => html`<${Badge} tone=${role === 'admin' ? 'accent' : ''}>${role}<//>` },
    { title: 'Password', cell: ({ hasPassword }) => (hasPassword ? 'yes' : 'no') },
];

/** @type {Column<Permission>[]} */
const PERMISSIONS = [
    { title: 'User', cell: ({ user }) => user },
    { title: 'Virtual host', cell: ({ vhost }) => vhost },
    pattern('Configure', 'configure'),
    pattern('Write', 'write'),
    pattern('Read', 'read'),
];

/** @type {Column<Api.TokenResponse>[]} */
const TOKENS = [
    { title: 'User', cell: ({ user }) => user },
    { title: 'Id', cell: ({ id }) => html`<code>${id}</code>` },
    { title: 'Description', cell: ({ description }) => description },
    { title: 'Expires', cell: ({ expiresMs }) => time(expiresMs) },
];

/** @param {Api.UserResponse} each */
const userButtons = each => html`
    <${ActionButton} kind="quiet" of=${each.user} action=${() => changeUser(each)}>Change<//>
    <${ActionButton} kind="quiet" of=${each.user} action=${() => setPermission(each.user)}>Permit<//>
    <${ActionButton} kind="quiet" of="for ${each.user}" action=${() => createToken(each.user)}>New token<//>
    <${ActionButton} kind="quiet risky" of=${each.user} action=${() => removeUser(each.user)}>Remove<//>`;

/** @param {Permission} each */
const permissionButtons = each => html`
    <${ActionButton} kind="quiet" of="${each.user} in ${each.vhost}" action=${() => setPermission(each.user, each)}>Change<//>
    <${ActionButton} kind="quiet risky" of="${each.user} in ${each.vhost}"
        action=${() => revokePermission(each.user, each.vhost)}>Revoke<//>`;

/** @param {Api.TokenResponse} token */
const tokenButtons = token =>
    html`<${ActionButton} kind="quiet risky" of="token ${token.id}" action=${() => revokeToken(token)}>Revoke<//>`;

export function UsersPage() {
    const { search, offset, limit } = useListParameters();
    const users = useResource(api('GET /v1/users'), { refreshMs: REFRESH_MS });
    const tokens = useResource(api('GET /v1/tokens'), { refreshMs: REFRESH_MS });
    const found = users.data?.users.filter(({ user }) => user.includes(search)) ?? [];
    const shown = found.slice(offset, offset + limit);
    const permissions = shown.flatMap(({ user, permissions: own }) => own.map(permission => ({ ...permission, user })));
    return html`
        <${Heading} title="Users">
            <${Search} label="Search users" />
            <${ActionButton} kind="primary" action=${addUser}>Add user<//>
        <//>
        <${Loaded} resource=${users}>
            ${() => html`
                <div class="card">
                    <${Table} rows=${shown} rowKey=${each => each.user} columns=${USERS} buttons=${userButtons}
                        empty=${
                            search
                                ? `No user has "${search}" in its name.`
                                : 'There are no users yet, except the built-in user guest.'
                        } />
                    <${Pager} total=${found.length} />
                </div>
                <${Card} title="Permissions" hint="What each user may do in a virtual host. Administrators may do everything.">
                    <${Table} rows=${permissions} rowKey=${each => `${each.user}:${each.vhost}`} columns=${PERMISSIONS}
                        buttons=${permissionButtons} empty="These users have no permissions." />
                <//>
                <${Card} title="Tokens" hint="A program can log in with a token. Each login to this console also creates one.">
                    <${Loaded} resource=${tokens}>
                        ${data => html`
                            <${Table} rows=${data.tokens.filter(token => shown.some(each => each.user === token.user))}
                                rowKey=${token => token.id} columns=${TOKENS} buttons=${tokenButtons}
                                empty="These users have no tokens." />`}
                    <//>
                <//>`}
        <//>`;
}
