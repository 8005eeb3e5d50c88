import { html, useRef, useState } from '../lib/preact.js';

/**
 * The lines that do the same in a terminal. `lines` maps a program to its line, if it has one.
 * @param {{lines: Record<string, string>}} props
 */
export function CommandLine({ lines }) {
    const programs = Object.keys(lines).filter(program => lines[program]);
    const [wanted, setWanted] = useState('');
    const [copied, setCopied] = useState('');
    const code = useRef(/** @type {HTMLElement} */ (null));
    const shown = programs.includes(wanted) ? wanted : programs[0];

    // Without TLS there is no clipboard. Then the line is only selected.
    function copy() {
        getSelection().selectAllChildren(code.current);
        navigator.clipboard?.writeText(lines[shown]).then(
            () => setCopied(lines[shown]),
            () => setCopied(null),
        );
    }

    return html`
        <div class="command" role="group" aria-label="The same in a terminal">
            <div>
                <span>In a terminal</span>
                ${programs.map(
                    program => html`
                    <button type="button" class="tab" aria-pressed=${program === shown} onClick=${() => setWanted(program)}>
                        ${program}
                    </button>`,
                )}
                <button type="button" class="quiet" onClick=${copy}>${copied === lines[shown] ? 'Copied' : 'Copy'}</button>
            </div>
            <code ref=${code} tabindex=${lines[shown].includes('\n') ? 0 : null}>${withWholeOptions(lines[shown])}</code>
        </div>`;
}

// Otherwise a line can break after the hyphens of an option.
/** @param {string} line */
const withWholeOptions = line => line.split(/(--[a-z-]{1,30})/).map((part, index) => (index % 2 ? html`<b>${part}</b>` : part));
