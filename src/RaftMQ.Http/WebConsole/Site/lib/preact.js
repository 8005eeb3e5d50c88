// Preact, its hooks, and htm. Values in a template become text and never markup.
import htm from '../vendor/htm/htm.module.js';
import { h } from '../vendor/preact/preact.module.js';

export { render } from '../vendor/preact/preact.module.js';
export { useEffect, useId, useLayoutEffect, useMemo, useRef, useState } from '../vendor/preact/hooks.module.js';
export const html = htm.bind(h);
