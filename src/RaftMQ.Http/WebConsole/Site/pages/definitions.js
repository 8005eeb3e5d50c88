import { ActionButton } from '../components/action.js';
import { Card, Facts, Heading } from '../components/parts.js';
import { isHarmful, Preview } from '../components/preview.js';
import { api, open, save, send } from '../lib/api.js';
import { raftmq } from '../lib/command.js';
import { bytes, count, number } from '../lib/format.js';
import { hasRole } from '../lib/login.js';
import { html } from '../lib/preact.js';
import { required } from '../lib/required.js';
import { route } from '../lib/route.js';
import { defineAction } from '../lib/submission.js';

const FILE = 'definitions.json';
const SCOPE = /** @type {const} */ ({
    id: 'vhost',
    label: 'Only this virtual host',
    placeholder: 'the whole cluster',
    isWide: true,
});

const exportFile = () =>
    defineAction({
        title: 'Export definitions',
        verb: 'Download',
        text: 'An export of the whole cluster contains the password hashes of all users. Keep the file safe.',
        fields: [{ ...SCOPE, ...(!hasRole('admin') && { value: route.value.vhost, isRequired: true }) }],
        request: ({ vhost }) => ({
            ...(vhost ? api('GET /api/definitions/{vhost}', { vhost }) : api('GET /api/definitions')),
            file: FILE,
        }),
        command: ({ vhost }) => raftmq('definitions export', [FILE], { vhost }),
        send: async request => (await open(request)).blob(),
        done(file) {
            save(file, FILE);
            return `Downloaded ${bytes(file.size)}.`;
        },
    });

const IMPORT_FIELDS = /** @type {const} */ ([
    { id: 'upload', label: 'File', kind: 'file', isRequired: true, isWide: true },
    SCOPE,
    { id: 'skip', label: 'Leave out what RaftMQ does not support, such as shovels', kind: 'flag', isWide: true },
]);

const SAVES_EXPORT = /** @type {const} */ ({
    id: 'savesExport',
    label: 'First download the current definitions, as a way back',
    kind: 'flag',
    value: true,
    isWide: true,
});

/** @typedef {ValuesOf<typeof IMPORT_FIELDS>} ImportValues */

/** @param {ImportValues} values @param {boolean} [dryRun] */
function requestOf({ upload, vhost, skip }, dryRun) {
    const query = { report: true, 'dry-run': dryRun, 'skip-unsupported': skip };
    const request = vhost ? api('POST /api/definitions/{vhost}', { vhost, ...query }) : api('POST /api/definitions', query);
    return { ...request, upload };
}

/** @param {ImportValues} values @param {boolean} [dryRun] */
const commandOf = ({ upload, vhost, skip }, dryRun) =>
    raftmq('definitions import', [upload?.name ?? FILE], { vhost, dryRun, skipUnsupported: skip || undefined });

const checkFile = () =>
    defineAction({
        title: 'Import definitions',
        verb: 'Check',
        isAllowed: hasRole('admin'),
        text: 'The file is only checked now. You see a report, and then decide whether to import it.',
        fields: IMPORT_FIELDS,
        request: values => requestOf(values, true),
        command: values => commandOf(values, true),
        done: (report, values) =>
            defineAction({
                title: `Import ${required(values.upload).name}`,
                verb: 'Import',
                text: html`<${Report} ...${report} />`,
                loss: 'The file replaces users, permissions and policies of the same name. A policy can remove waiting messages.',
                fields: isHarmful(report.preview) ? [SAVES_EXPORT] : [],
                request: () => requestOf(values),
                async send(request, { savesExport }) {
                    if (savesExport) {
                        const current = await open({ ...api('GET /api/definitions'), file: FILE });
                        save(await current.blob(), 'definitions-before-import.json');
                    }

                    return /** @type {Management.ImportReport} */ (await send(request));
                },
                command: () => commandOf(values),
                done: result => ({
                    title: `Imported ${required(values.upload).name}`,
                    text: html`
                        <${Report} ...${result} />
                        ${report.preview && isHarmful(report.preview) && html`<${WayBack} ...${report.preview} />`}`,
                }),
            }),
    });

/** @param {Api.PreviewResponse} preview */
function WayBack({ changes }) {
    const added = changes.filter(({ action, kind }) => action === 'create' && /policy|permission|user/.test(kind));
    return html`
        <div class="note">
            <p><strong>To undo this import,</strong> import the earlier definitions, and restore the messages from the trash.</p>
            ${added.length > 0 && html`<p>An import deletes nothing, so first delete these new objects yourself:</p>`}
            <ul>${added.map(({ kind, name, vhost }) => html`<li>${kind} ${name}${vhost && ` in ${vhost}`}</li>`)}</ul>
        </div>`;
}

/** @param {Management.ImportReport} report */
function Report({ counts, skipped, warnings, omitted, preview }) {
    /** @type {(label: string) => (note: Management.ImportNote) => unknown} */
    const noteOf =
        label =>
        ({ kind, name, vhost, text }) =>
            html`<p class="note warning"><strong>${label}:</strong> ${kind} ${name}${vhost && ` in ${vhost}`}: ${text}</p>`;
    return html`
        <div class="report">
            ${preview && html`<${Preview} resource=${{ data: preview }} />`}
            <p><strong>The file has:</strong></p>
            <${Facts} facts=${Object.entries(counts).map(([kind, items]) => [kind, number(items)])} />
            ${skipped.map(noteOf('Left out'))}
            ${warnings.map(noteOf('Warning'))}
            ${omitted > 0 && html`<p>And ${count(omitted, 'further note')}.</p>`}
        </div>`;
}

export const DefinitionsPage = () => html`
    <${Heading} title="Definitions" />
    <${Card} title="Export" hint="Virtual hosts, queues, exchanges, bindings, policies and users as one file, without messages."
        buttons=${html`<${ActionButton} action=${exportFile}>Export<//>`} />
    <${Card} title="Import"
        hint="Reads a file that RabbitMQ or RaftMQ has exported. An import deletes no queue, and is safe to repeat."
        buttons=${html`<${ActionButton} action=${checkFile}>Import<//>`} />`;
