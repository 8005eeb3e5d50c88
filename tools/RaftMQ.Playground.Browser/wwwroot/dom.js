// Elements are kept and changed only where they differ. That keeps the focus, and nothing flickers.
export const byId = id => document.getElementById(id);
export const reducedMotion = matchMedia('(prefers-reduced-motion: reduce)');
export const narrow = matchMedia('(max-width: 640px)');

export const html = (parent, tag, attributes) => set(parent.appendChild(document.createElement(tag)), attributes);

export const svg = (parent, tag, attributes) =>
    set(parent.appendChild(document.createElementNS(byId('stage').namespaceURI, tag)), attributes);

/** Sets attributes. "text" is the content; false and null remove an attribute. */
export function set(element, attributes = {}) {
    element.known ??= {};
    const { known } = element;
    for (const name in attributes) {
        const value = attributes[name];
        if (name in known && known[name] === value) {
            continue;
        }

        known[name] = value;
        if (name === 'text') {
            element.textContent = value;
        } else if (value === false || value === null || value === undefined) {
            element.removeAttribute(name);
        } else {
            element.setAttribute(name, value === true ? '' : value);
        }
    }

    return element;
}

/** Gives a parent one child for each item, in order. A child stays as long as its key does. */
export function list(parent, items, keyOf, create, update) {
    const before = parent.keyed ?? new Map();
    const keys = items.map(keyOf);
    for (const [key, child] of before) {
        if (!keys.includes(key)) {
            child.remove();
        }
    }

    parent.keyed = new Map();
    items.forEach((item, i) => {
        const child = before.get(keys[i]) ?? create(parent, item);
        if (parent.children[i] !== child) {
            parent.insertBefore(child, parent.children[i]);
        }

        parent.keyed.set(keys[i], child);
        update?.(child, item, i);
    });
}

export const termClass = term => `term-${term % 6}`;

export const seconds = microseconds => `${(microseconds / 1e6).toFixed(3)} s`;

export const roleOf = node => (node.state === 'paused' ? 'paused' : node.role);
