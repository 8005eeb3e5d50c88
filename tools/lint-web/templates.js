// TypeScript does not look inside a tagged template, so it would not see the properties of a component. This module rewrites
// each template as calls, only for the check. Each expression stays on its line.
//   html`<p><${Count} value=${n} /></p>`   becomes   html(html.element({"children": (Count)({"value": (n)})}))
import { isTaggedTemplateExpression } from '@typescript/native/ast/is';
import htm from 'htm';

// While htm parses a template, "\0 7 \0" stands for expression number 7.
const PLACEHOLDER = /\0 (\d+) \0/g;
const SPREAD = '...';

const parse = htm.bind((tag, properties, ...children) => ({ tag, properties, children }));

/** Returns the text of a parsed file, with calls in place of all `html` templates. */
export function withoutTemplates(file) {
    const source = file.text;
    const lineOf = position => file.getLineAndCharacterOfPosition(position).line;

    function rewrite(node) {
        let [text, position] = ['', node.pos];
        for (const found of templatesIn(node)) {
            text += source.slice(position, found.getStart(file)) + rewriteTemplate(found.template);
            position = found.end;
        }

        return text + source.slice(position, node.end);
    }

    function rewriteTemplate(template) {
        const spans = template.templateSpans ?? [];
        const strings = [template.head ?? template, ...spans.map(span => span.literal)].map(part => part.text);
        const nodes = [parse(strings, ...spans.map((_, index) => placeholder(index)))].flat();
        let line = lineOf(template.getStart(file));
        function breaksBefore(position) {
            const missing = Math.max(0, lineOf(position) - line);
            line += missing;
            return '\n'.repeat(missing);
        }

        const calls = nodes
            .map(codeOf)
            .join(', ')
            .replace(PLACEHOLDER, (_, index) => {
                const { expression } = spans[index];
                const breaks = breaksBefore(expression.pos);
                const code = rewrite(expression);
                line += code.split('\n').length - 1;
                return `(${breaks}${code})`;
            });
        return `html(${calls}${breaksBefore(template.end)})`;
    }

    return rewrite(file);
}

/** The outermost `html` templates, in their order. */
function* templatesIn(node) {
    if (isTaggedTemplateExpression(node) && node.tag.getText() === 'html') {
        yield node;
        return;
    }

    for (const child of node.childrenIter()) {
        yield* templatesIn(child);
    }
}

// htm converts an expression to a text, or copies its properties for `...${expression}`.
function placeholder(index) {
    const text = `\0 ${index} \0`;
    return Object.defineProperty({ [SPREAD + text]: true }, 'toString', { value: () => text });
}

function codeOf(node) {
    if (typeof node === 'string') {
        const expressions = node.match(PLACEHOLDER);
        return expressions ? `[${expressions}].join()` : JSON.stringify(node);
    }

    return node.tag ? callOf(node) : String(node);
}

function callOf({ tag, properties, children }) {
    // Preact does not pass `key` to the component.
    const { key, ...others } = properties ?? {};
    const members = Object.entries(others).map(([name, value]) =>
        name.startsWith(SPREAD) ? name : `"${name}": ${codeOf(value)}`,
    );
    if (children.length > 0) {
        members.push(`"children": ${children.length === 1 ? codeOf(children[0]) : `[${children.map(codeOf)}]`}`);
    }

    const call = `${typeof tag === 'string' ? 'html.element' : tag}(${members.length > 0 ? `{${members}}` : ''})`;
    return key ? `[${codeOf(key)}, ${call}]` : call;
}
