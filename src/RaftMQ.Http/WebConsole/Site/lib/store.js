import { useLayoutEffect, useState } from './preact.js';

/** State that several components show. */
export class Store {
    #listeners = new Set();

    constructor(value) {
        this.value = value;
    }

    update(changes) {
        this.value = { ...this.value, ...changes };
        for (const listener of this.#listeners) {
            listener(this.value);
        }
    }

    /** Returns a function that ends the subscription. */
    subscribe(listener) {
        this.#listeners.add(listener);
        return () => this.#listeners.delete(listener);
    }
}

/** The value of a store. The component is rendered again when it changes. */
export function useStore(store) {
    const [, setValue] = useState(store.value);
    useLayoutEffect(() => store.subscribe(setValue), [store]);
    return store.value;
}
