import { attempt } from './api.js';
import { updates } from './live.js';
import { useEffect, useState } from './preact.js';
import { Store, useStore } from './store.js';

const REFRESH_MS = 2_000;

const actions = new Store({ count: 0 });

/** Reads all resources of the page again at once. */
export const refresh = () => actions.update({ count: actions.value.count + 1 });

/**
 * The answer of a GET, read again every two seconds: `{data, error, readAt}`. While the node or the
 * cluster fails, the last data stays beside the error. Without a request nothing is read. Until a new
 * path has its answer, `isPrevious` is true, and `data` is that of the previous path.
 * @template Data
 * @param {ApiRequest<Data>} request
 * @returns {Resource<Data>}
 */
export function useResource(request, { refreshMs = REFRESH_MS, ignoresPause = false } = {}) {
    const path = request?.path;
    const [resource, setResource] = useState(/** @type {Resource<Data>} */ ({}));
    const { count } = useStore(actions);
    const { isPaused, isHidden } = useStore(updates);
    useEffect(() => {
        const stop = new AbortController();
        /** @type {number} */
        let timer;
        async function read() {
            const result = await attempt(request, stop.signal);
            if (!stop.signal.aborted) {
                setResource(old => ({ ...(result.error?.isOutage && old.path === path && old), ...result, path }));
                timer = isPaused && !ignoresPause ? null : setTimeout(read, refreshMs);
            }
        }

        if (path && !isHidden) {
            read();
        }

        return () => {
            stop.abort();
            clearTimeout(timer);
        };
    }, [path, count, isPaused, isHidden]);
    return resource.path === path ? resource : { data: resource.data, isPrevious: true };
}
