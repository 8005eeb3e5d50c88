// What every page has around it: navigation, the state of the connection, the user.
import { api } from '../lib/api.js';
import { live, updates, useEvents } from '../lib/live.js';
import { hasRole, login, logOut, updateUser } from '../lib/login.js';
import { html, useEffect, useRef, useState } from '../lib/preact.js';
import { required } from '../lib/required.js';
import { useResource } from '../lib/resource.js';
import { link, route } from '../lib/route.js';
import { useStore } from '../lib/store.js';
import { Actions } from './action.js';
import { Banner } from './banner.js';
import { Icon } from './icon.js';
import { Brand } from './parts.js';
import { SearchBox } from './search-box.js';

const USER_REFRESH_MS = 5_000;
const THEME_KEY = 'raftmq.theme';
document.documentElement.dataset.theme = localStorage.getItem(THEME_KEY) ?? '';

/** @param {{pages: Page[], current: Page, children: unknown}} props */
export function Shell({ pages, current, children }) {
    const { name, vhost } = useStore(route);
    const main = useRef(/** @type {HTMLElement | null} */ (null));
    const isFirstPage = useRef(true);
    useEvents(current.id === 'queues' ? name : '');

    // An administrator may change the role or the permissions while the page is open.
    const { data: who } = useResource(api('GET /v1/whoami'), { refreshMs: USER_REFRESH_MS });
    useEffect(() => void (who && login.value.user && updateUser(who)), [JSON.stringify(who)]);
    useEffect(() => {
        document.title = `${name || current.title} · RaftMQ`;

        // A screen reader then starts at the new page, as after a real navigation.
        if (!isFirstPage.current) {
            main.current?.focus({ preventScroll: true });
            scrollTo(0, 0);
        }

        isFirstPage.current = false;
    }, [current, name]);
    return html`
        <div class="shell">
            <header>
                <button class="skip" onClick=${() => main.current?.focus()}>Skip to the content</button>
                <${Brand} />
                <${Connection} />
                <${SearchBox} key=${current.id === 'trace' && name} text=${current.id === 'trace' ? name : ''} />
                <${Navigation} pages=${pages} current=${current} />
                <${VirtualHosts} page=${current.id} />
            </header>
            <main ref=${main} tabindex="-1"><${Banner} />${children}<${Actions} vhost=${current.isInHost && vhost} /></main>
            <${Account} />
        </div>`;
}

/** @param {{pages: Page[], current: Page}} props */
function Navigation({ pages, current }) {
    const element = useRef(/** @type {HTMLElement | null} */ (null));

    // On a phone the navigation is one row that scrolls.
    useEffect(() => {
        const row = required(element.current);
        const entry = /** @type {HTMLElement | null} */ (row.querySelector('[aria-current]'));
        row.scrollLeft = entry ? entry.offsetLeft - row.clientWidth / 3 : 0;
    }, [current]);
    const problems = useStore(live).overview?.problems ?? [];
    const badge =
        problems.length > 0
        && html`
        <span class="badge ${problems[0].severity}">${problems.length}<span class="unseen"> problems</span></span>`;
    return html`
        <nav aria-label="Pages" ref=${element}>
            ${pages
                .filter(page => !page.isUnlisted && hasRole(page.role))
                .map(
                    page => html`
                <a href=${link(page.id)} aria-current=${page === current ? 'page' : null}>
                    <${Icon} name=${page.id} />${page.title}${page.id === 'overview' && badge}
                </a>`,
                )}
        </nav>`;
}

function Connection() {
    const { overview, error } = useStore(live);
    const { isPaused } = useStore(updates);
    const { tone, text } = [
        { applies: isPaused, tone: '', text: 'Paused' },
        { applies: error, tone: 'critical', text: 'Offline' },
        { applies: !overview, tone: '', text: 'Connecting' },
        { applies: overview?.stale, tone: 'warning', text: 'Stale' },
    ].find(state => state.applies) ?? { tone: 'good', text: 'Live' };
    return html`
        <div class="connection">
            <span><span class="dot ${tone}"></span>${text}${overview && ` · node ${overview.node}`}</span>
            <button class="quiet" onClick=${() => updates.update({ isPaused: !isPaused })}>
                ${isPaused ? 'Resume' : 'Pause'}<span class="unseen"> updates</span>
            </button>
        </div>`;
}

/** @param {{page: string}} props */
function VirtualHosts({ page }) {
    const { vhost } = useStore(route);
    const permitted = useResource(api('GET /v1/vhosts'), { refreshMs: 10_000 }).data?.vhosts.map(host => host.vhost) ?? [];
    const names = [...new Set([vhost, ...permitted])].sort();
    const choose = (/** @type {string} */ name) => location.assign(link(page, '', { vhost: name }));
    useEffect(() => {
        if (vhost === '/' && permitted.length > 0 && !permitted.includes('/')) {
            location.replace(link(page, '', { vhost: permitted[0] }));
        }
    });
    return (
        names.length > 1
        && html`
        <label class="vhosts">
            Virtual host
            <select value=${vhost} onChange=${event => choose(event.target.value)}>
                ${names.map(name => html`<option value=${name}>${name}</option>`)}
            </select>
        </label>`
    );
}

function Account() {
    const { user } = useStore(login);
    const [theme, setTheme] = useState(document.documentElement.dataset.theme);
    function choose(/** @type {FieldEvent} */ { target: { value } }) {
        localStorage.setItem(THEME_KEY, value);
        document.documentElement.dataset.theme = value;
        setTheme(value);
    }

    return html`
        <footer>
            <div>
                <strong>${user?.person ?? user?.name}</strong>
                <p class="hint">${user?.person && `user: ${user.name}, `}role: ${user?.role}</p>
            </div>
            <button class="quiet" onClick=${logOut}>Log out</button>
            <label>
                Theme
                <select value=${theme} onChange=${choose}>
                    <option value="">System</option><option value="light">Light</option><option value="dark">Dark</option>
                </select>
            </label>
        </footer>`;
}
