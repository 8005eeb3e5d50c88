// Checks the types of the web console against an OpenAPI document (src/RaftMQ.Http/WebConsole/README.md#design).
// usage: node check-types.js DOCUMENT
import { relative } from 'node:path';
import process from 'node:process';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { isElementAccessExpression, isObjectBindingPattern, isPropertyAccessExpression } from '@typescript/native/ast/is';
import { createFileSystemLayer } from '@typescript/native/fs';
import { API, flattenDiagnosticMessage, TypeFlags } from '@typescript/native/sync';
import openApiTypes, { astToString } from 'openapi-typescript';
import { withoutTemplates } from './templates.js';

const pathOf = name => fileURLToPath(new URL(name, import.meta.url));

using api = new API();
const { program, checker } = openProject(await typesOf(process.argv[2]));
const files = program
    .getRootFileNames()
    .filter(name => !/\/(node_modules\/|openapi\.d\.ts$)/.test(name))
    .map(name => program.getSourceFile(name));
const diagnostics = [
    ...program.getConfigFileParsingDiagnostics(),
    ...program.getProgramDiagnostics(),
    ...program.getSyntacticDiagnostics(),
    ...program.getSemanticDiagnostics(files.map(file => file.fileName)),
];

// An error makes its expression `any`, so look for `any` only if there is no error.
const errors = diagnostics.length > 0 ? diagnostics : files.flatMap(untypedValuesIn);
for (const error of errors) {
    const place = error.startPosition ? `${relative('.', error.fileName)}:${error.startPosition.line + 1}: ` : '';
    console.error(place + flattenDiagnosticMessage(error, '\n'));
}

console.log(`Checked the types of ${files.length} files. Errors: ${errors.length}.`);
process.exitCode = errors.length > 0 ? 1 : 0;

/** Each schema of the document becomes a global type, such as `Api.QueueResponse`. */
async function typesOf(document) {
    const options = { rootTypes: true, rootTypesNoSchemaPrefix: true, defaultNonNullable: false, emptyObjectsUnknown: true };
    return `${astToString(await openApiTypes(pathToFileURL(document), options))}\nexport as namespace Api;`;
}

function openProject(generatedTypes) {
    const configuration = pathOf('tsconfig.json');
    const scripts = api.parseConfigFile(configuration).fileNames.filter(name => name.endsWith('.js'));
    const rewritten = scripts.map(name => {
        using parsed = api.createSourceFileFromFile(name);
        return [name, withoutTemplates(parsed.sourceFile)];
    });

    // With the vendored libraries hidden, TypeScript finds their types in libraries.d.ts.
    const fileSystem = createFileSystemLayer([...rewritten, [pathOf('openapi.d.ts'), generatedTypes]], {
        removedPaths: [pathOf('../../src/RaftMQ.Http/WebConsole/Site/vendor')],
    });
    return api.createSnapshot({ openProjects: [configuration], fileSystem }).getProjects()[0];
}

/** `noImplicitAny` misses the `any` that a library returns, for example JSON.parse. Every field of such a value would pass. */
function untypedValuesIn(file) {
    const found = [];
    function visit(node) {
        const owner = isPropertyAccessExpression(node) || isElementAccessExpression(node) ? node.expression : null;
        const value = isObjectBindingPattern(node) ? node : owner;
        if (value && checker.getTypeAtLocation(value).flags & TypeFlags.Any) {
            const text = `Declare the type of '${value.getText()}'. It is 'any'.`;
            found.push({ fileName: file.fileName, startPosition: file.getLineAndCharacterOfPosition(value.getStart()), text });
        }

        node.forEachChild(visit);
    }

    visit(file);
    return found;
}
