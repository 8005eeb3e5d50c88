// Inputs of a form. `Field` in ../../console.d.ts describes them.
import { parseExactly } from '../lib/json.js';
import { html, useId } from '../lib/preact.js';
import { required } from '../lib/required.js';
import { amountIn, hasUnit, unitRule, withUnit } from '../lib/units.js';

/**
 * The texts that the inputs have at first.
 * @param {readonly Field[]} fields @returns {Inputs}
 */
export const initialInputs = fields => Object.fromEntries(fields.map(field => [field.id, inputOf(field)]));

/** @param {Field} field */
function inputOf({ kind, value, options }) {
    if (kind === 'flag') {
        return Boolean(value);
    }

    return hasUnit(kind) && typeof value === 'number'
        ? withUnit(kind, value)
        : String(value ?? Object.keys(options ?? {})[0] ?? '');
}

/** @param {Field['kind']} kind @param {Inputs[string]} input */
function readInput(kind, input) {
    if (input === '') {
        return undefined;
    }

    if (hasUnit(kind)) {
        return amountIn(kind, String(input));
    }

    return kind === 'number' ? Number(input) : input;
}

/**
 * The values for a request. An empty input is undefined, so that JSON leaves it out. An amount without a unit is NaN.
 * @template {readonly Field[]} Fields
 * @param {Fields} fields
 * @param {Inputs} inputs
 */
export const valuesOf = (fields, inputs) =>
    /** @type {ValuesOf<Fields>} */ (Object.fromEntries(fields.map(({ id, kind }) => [id, readInput(kind, inputs[id])])));

/**
 * Lines of `name=value` as an object. All dialogs read headers and the keys of a policy with this function.
 * @param {string} lines @returns {Record<string, unknown>}
 */
export const valuesIn = lines =>
    Object.fromEntries(
        lines
            .split('\n')
            .filter(line => line.trim())
            .map(pairOf),
    );

/**
 * A value that is not JSON is a text.
 * @param {string} line
 */
function pairOf(line) {
    const [key, value] = required(/^([^=]*)=?(.*)$/s.exec(line))
        .slice(1)
        .map(part => part.trim());
    try {
        return [key, parseExactly(value)];
    } catch {
        return [key, value];
    }
}

/**
 * The reverse of `valuesIn`.
 * @param {Record<string, unknown>} values
 */
export const linesOf = values => Object.entries(values).map(([key, value]) => `${key}=${JSON.stringify(value)}`);

/** @param {{fields: readonly Field[], inputs: Inputs, onChange: (inputs: Inputs, edit: Inputs) => void}} props */
export function Fields({ fields, inputs, onChange }) {
    const show = (/** @type {Field[]} */ some) => html`
        <div class="fields">
            ${some.map(
                field => html`
                <${Field} key=${field.id} ...${field} value=${inputs[field.id]}
                    onChange=${value => onChange({ ...inputs, [field.id]: value }, { [field.id]: value })} />`,
            )}
        </div>`;
    const [usual, advanced] = [false, true].map(wanted => fields.filter(field => Boolean(field.isAdvanced) === wanted));
    return html`
        ${usual.length > 0 && show(usual)}
        ${advanced.length > 0 && html`<details><summary>More settings</summary>${show(advanced)}</details>`}`;
}

/** @param {Field & {onChange: (value: Inputs[string]) => void}} props */
function Field({ label, kind = 'text', hint, value, options, placeholder, min = 0, isRequired, isWide, hasFocus, onChange }) {
    const id = useId();
    const rule = hasUnit(kind) && Number.isNaN(readInput(kind, String(value))) && unitRule(kind);
    const common = { id, required: isRequired, autofocus: hasFocus, 'aria-describedby': (rule || hint) && `${id}-hint` };
    const text = { ...common, value, placeholder, autocapitalize: 'off', spellcheck: false };
    const onInput = (/** @type {FieldEvent} */ event) => onChange(kind === 'flag' ? event.target.checked : event.target.value);
    function input() {
        if (options) {
            return html`
                <select ...${common} value=${value} onChange=${onInput}>
                    ${Object.entries(options).map(([option, title]) => html`<option value=${option}>${title}</option>`)}
                </select>`;
        }

        switch (kind) {
            case 'flag':
                return html`<input ...${common} type="checkbox" checked=${value} onChange=${onInput} />`;
            case 'file':
                return html`<input ...${common} type="file" onChange=${event => onChange(event.target.files?.[0] ?? '')} />`;
            case 'lines':
                return html`<textarea ...${text} rows="3" onInput=${onInput}></textarea>`;
            default:
                return html`<input ...${text} type=${hasUnit(kind) ? 'text' : kind} aria-invalid=${Boolean(rule)}
                    min=${kind === 'number' ? min : null} onInput=${onInput}
                    autocomplete=${kind === 'password' ? 'new-password' : 'off'} />`;
        }
    }

    return html`
        <div class="field ${kind === 'flag' ? 'flag' : ''} ${isWide || kind === 'lines' ? 'wide' : ''}">
            <label for=${id}>${label}</label>
            ${input()}
            ${(rule || hint) && html`<p class=${rule ? 'remark' : 'hint'} id="${id}-hint">${rule || hint}</p>`}
        </div>`;
}
