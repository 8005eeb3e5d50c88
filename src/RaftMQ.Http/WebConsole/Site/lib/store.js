import { useLayoutEffect, useState } from './preact.js';

/**
 * State that several components show.
 * @template State
 */
export class Store {
    /** @type {Set<(value: State) => void>} */
    #listeners = new Set();

    /** @param {State} value */
    constructor(value) {
        this.value = value;
    }

    /** @param {Partial<State>} changes */
    update(changes) {
        this.value = { ...this.value, ...changes };
        for (const listener of this.#listeners) {
            listener(this.value);
        }
    }

    /**
     * Returns a function that ends the subscription.
     * @param {(value: State) => void} listener
     */
    subscribe(listener) {
        this.#listeners.add(listener);
        return () => this.#listeners.delete(listener);
    }
}

/**
 * The value of a store. The component is rendered again when it changes.
 * @template State
 * @param {Store<State>} store
 */
export function useStore(store) {
    const [, setValue] = useState(store.value);
    useLayoutEffect(() => store.subscribe(setValue), [store]);
    return store.value;
}
