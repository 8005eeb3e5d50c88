import { attempt } from './api.js';
import { updates } from './live.js';
import { useEffect, useRef, useState } from './preact.js';
import { Store, useStore } from './store.js';

const REFRESH_MS = 2_000;

/** Counts the calls of `refresh`. */
export const actions = new Store({ count: 0 });

/** Reads all resources of the page again at once. */
export const refresh = () => actions.update({ count: actions.value.count + 1 });

/**
 * The response to a request that only reads, read again every two seconds: `{data, error, readAt}`. While the node or the
 * cluster fails, the last data stays beside the error. Without a request nothing is read. Until a new
 * request has its response, `isPrevious` is true, and `data` is that of the previous request.
 * While `isStill` is true, only `refresh` and a new request replace the data.
 * @template Data
 * @param {IfAny<ApiRequest<Data>>} request
 * @returns {Resource<Data>}
 */
export function useResource(request, { refreshMs = REFRESH_MS, ignoresPause = false, isStill = false } = {}) {
    const path = request ? `${request.path} ${JSON.stringify(request.body)}` : undefined;
    const [resource, setResource] = useState(/** @type {Resource<Data> & {count?: number}} */ ({}));
    const { count } = useStore(actions);
    const { isPaused, isHidden } = useStore(updates);
    const isKept = useRef(false);
    isKept.current =
        isStill && resource.path === path && resource.count === count && (!resource.error || resource.error.status === 403);
    useEffect(() => {
        const stop = new AbortController();
        /** @type {number | undefined} */
        let timer;
        async function read() {
            const result = request && !isKept.current && (await attempt(request, stop.signal));
            if (stop.signal.aborted) {
                return;
            }

            if (result && !isKept.current) {
                setResource(old => ({ ...(result.error?.isOutage && old.path === path && old), ...result, path, count }));
            }

            timer = isPaused && !ignoresPause ? undefined : setTimeout(read, refreshMs);
        }

        if (path && !isHidden) {
            read();
        }

        return () => {
            stop.abort();
            clearTimeout(timer);
        };
    }, [path, count, isPaused, isHidden, refreshMs]);
    return resource.path === path ? resource : { data: resource.data, isPrevious: true };
}
