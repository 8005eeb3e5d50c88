// The types of requests, for scripts/lint-web. The namespace `Api` is generated from the OpenAPI document.

/** A request whose response has the JSON `Result`. */
interface ApiRequest<Result = unknown> {
    method?: string;
    path: string;
    body?: { password?: string };
    /** The Idempotency-Key. */
    key?: string;
    /** A file with JSON, instead of `body`. */
    upload?: File;
    /** The name under which the response is saved. */
    file?: string;
    /** Send the request even if the tab closes. */
    keepalive?: boolean;
    /** Never set. It only carries the type. */
    result?: Result;
}

/** The type of `api` and `inHost`. It refuses unknown and missing parameters and fields. */
type RequestBuilder<Route extends keyof Routes> = <const R extends Route, const Parameters = {}, Body = {}>(
    route: R & Complete<Parameters, Routes[R]['parameters']> & Complete<Body, Routes[R]['body']>,
    parameters?: Exact<Parameters, Routes[R]['parameters']>,
    body?: Exact<Body, Routes[R]['body']>,
) => ApiRequest<Parameters extends { diagnose: true } ? Diagnosed<Routes[R]['result']> : Routes[R]['result']>;

/** The document cannot say that each queue has its `diagnosis` if the request has `diagnose=true`. */
type Diagnosed<Result> = Result extends Api.QueueListResponse ? Omit<Result, 'queues'> & { queues: DiagnosedQueue[] }
    : Result extends Api.QueueResponse ? DiagnosedQueue
    : Result;

/** Each route by its method and path, for example `GET /v1/queues/{queue}`. */
type Routes = { [Each in DocumentedOperation as Each['route']]: RouteOf<Each['operation']> } & Management.Routes;

/** The routes that have the parameter `vhost`. */
type RouteInHost = { [R in keyof Routes]: 'vhost' extends keyof Routes[R]['parameters'] ? R : never }[keyof Routes];

type ServerEvents = Routes['GET /v1/events']['result'];
type QueueListParameters = Routes['GET /v1/queues']['parameters'];
type SettingName = Exclude<keyof Api.QueueSettingValues, 'type' | 'stream'>;

/** RabbitMQ's management API is not in the document. These are the parts that the console uses. */
declare namespace Management {
    type PolicyKind = 'policies' | 'operator-policies';
    type Policy = { name: string; pattern: string; 'apply-to': string; priority: number; definition: Record<string, unknown> };
    type Channel = Record<'number' | 'consumer_count' | 'messages_unacknowledged' | 'prefetch_count', number>
        & Record<'messages_uncommitted' | 'acks_uncommitted', number>
        & Record<'confirm' | 'transactional', boolean>;
    type ImportNote = { kind: string; name: string; vhost?: string; text: string };
    type ImportReport = {
        counts: Record<string, number>;
        skipped: ImportNote[];
        warnings: ImportNote[];
        omitted: number;
        preview?: Api.PreviewResponse;
    };
    type ImportOptions = { report?: boolean; 'dry-run'?: boolean; 'skip-unsupported'?: boolean };
    type Page<Item> = { items: Item[]; page_count: number; filtered_count: number };
    type PageOptions = { page?: number; page_size?: number; name?: string };
    type Subject = { name: string; type: string; policy?: string; operator_policy?: string };
    type SubjectOptions = { vhost: string; use_regex: boolean; columns: string } & PageOptions;
    type Problem = { reason?: string };

    type Route<Parameters, Result = unknown, Body = {}> = { parameters: Parameters; body: Body; result: Result };
    type Routes =
        & Record<`GET /api/${PolicyKind}/{vhost}`, Route<{ vhost: string } & PageOptions, Page<Policy>>>
        & Record<`GET /api/${PolicyKind}/{vhost}/{name}`, Route<{ vhost: string; name: string }, Policy>>
        & Record<`PUT /api/${PolicyKind}/{vhost}/{name}`, Route<{ vhost: string; name: string }, unknown, Omit<Policy, 'name'>>>
        & Record<`DELETE /api/${PolicyKind}/{vhost}/{name}`, Route<{ vhost: string; name: string }>>
        & Record<`GET /api/${'queues' | 'exchanges'}/{vhost}`, Route<SubjectOptions, Page<Subject>>>
        & {
            'GET /api/connections/{name}/channels': Route<{ name: string }, Channel[]>;
            'GET /api/definitions': Route<{}>;
            'GET /api/definitions/{vhost}': Route<{ vhost: string }>;
            'POST /api/definitions': Route<ImportOptions, ImportReport>;
            'POST /api/definitions/{vhost}': Route<{ vhost: string } & ImportOptions, ImportReport>;
        };
}

type DocumentedOperation = {
    [Path in keyof Api.paths]: {
        [Method in HttpMethod]: [Api.paths[Path][Method]] extends [undefined] ? never
            : { route: `${Uppercase<Method>} ${Path}`; operation: Api.paths[Path][Method] };
    }[HttpMethod];
}[keyof Api.paths];

type HttpMethod = 'get' | 'put' | 'post' | 'patch' | 'delete';

type RouteOf<Operation> = {
    parameters: Record<keyof At<At<Operation, 'parameters'>, 'path'>, string | number> & At<At<Operation, 'parameters'>, 'query'>;
    body: At<At<At<Operation, 'requestBody'>, 'content'>, 'application/json'>;
    result: At<At<At<At<Operation, 'responses'>, 200 | 201>, 'content'>, 'application/json' | 'text/event-stream'>;
};

/** A part of an operation. A missing part, or an object that the document does not describe, has no fields. */
type At<T, Key, Part = NonNullable<T[Key & keyof T]>> = [Part] extends [never] ? {} : string extends keyof Part ? {} : Part;

// TypeScript reports an unknown field only in an object literal. This also finds it in a variable, and after `...`.
type Exact<T, Shape> = T & { [Key in keyof T]: Key extends keyof Shape ? Shape[Key] : { notInTheApi: Key } };

type Complete<T, Shape, Missing = Exclude<RequiredKeys<Shape>, keyof T>> = [Missing] extends [never] ? unknown
    : { missing: Missing };
type RequiredKeys<T> = keyof { [Key in keyof T as {} extends Pick<T, Key> ? never : Key]: unknown };
