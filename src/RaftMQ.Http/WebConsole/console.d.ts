// The types that several modules of the console share, for scripts/lint-web.

type ApiError = import('./Site/lib/api.js').ApiError;

type Maybe<Value> = Value | null | undefined;

/** The result of `condition && value`. */
type IfAny<Value> = Maybe<Value> | false | '' | 0;

/** A response in which these optional fields are present, because the request has asked for them. */
type With<Response, Key extends keyof Response> = Response & { [Each in Key]-?: NonNullable<Response[Each]> };

type DiagnosedQueue = With<Api.QueueResponse, 'diagnosis'>;
type QueueType = NonNullable<Api.QueueResponse['type']>;

/** A change that the user makes in a dialog (components/action.js). */
interface Action<Fields extends readonly Field[], Answer, Now, Result> {
    title: string;
    /** The text of the button. */
    verb?: string;
    /** What the action does. */
    text?: unknown;
    /** What is lost. A text makes the action dangerous. */
    loss?: string | ((values: ValuesOf<Fields>, now?: Now) => string);
    /** Whether the dialog shows what the request would do. The action cannot start before that. The route must have a preview. */
    previews?: boolean;
    /** The user asks for all messages to go, so more of them may go to the trash than the preview has shown. */
    removesAll?: boolean;
    /** Returns the requests that would put the present settings back. Undo sends them before it restores dropped messages. */
    reverse?: (request: ApiRequest) => Promise<ApiRequest[]>;
    /** Whether the change may erase entries of the trash. The notice then counts them. */
    mayErase?: boolean;
    /** False hides the button, because the node would refuse the user. */
    isAllowed?: boolean;
    /** What the user must type to confirm a loss. */
    name?: string;
    /** Is read again and again while the dialog is open, and `now` is the response. Without it the action cannot start. */
    reads?: ApiRequest<Now>;
    /** The inputs. An input that the user has not edited follows its `value`, which a function may take from `now`. */
    fields?: Fields | ((edits: Inputs, now?: Now) => Fields);
    /** The curl line is made from the request. An action without a request only shows its text. */
    request?: (values: ValuesOf<Fields>, now?: Now) => ApiRequest<Answer>;
    /** The line for raftmq, if there is one. */
    command?: (values: ValuesOf<Fields>, now?: Now) => IfAny<string>;
    /** Replaces the curl line of an action that sends several requests. */
    curl?: (values: ValuesOf<Fields>) => string;
    /** Whether the route accepts an Idempotency-Key. */
    takesKey?: boolean;
    /** Replaces the sending of the request. */
    send?: (request: ApiRequest, values: ValuesOf<Fields>) => Promise<Result>;
    /** Makes a text for the user from the response, or returns the next action. */
    done?: (result: Result, values: ValuesOf<Fields>, now?: Now) => string | Notice | AnyAction;
    /** Is called if the user closes the dialog or leaves the page. */
    cancel?: () => void;
}

/** The result of an action. `undo` makes the action that takes it back. */
interface Notice {
    notice: string;
    undo?: () => AnyAction;
    /** The virtual host in which `undo` is valid. */
    vhost?: IfAny<string>;
}

type AnyAction = Action<any, any, any, any>;

type DefineAction = <const Fields extends readonly Field[] = [], Answer = unknown, Now = unknown, Result = Answer>(
    action: Action<Fields, Answer, Now, Result>,
) => NoInfer<Action<Fields, Answer, Now, Result>>;

/** An input of a form (components/fields.js). */
interface Field {
    id: string;
    label: string;
    /** The default is `text`. */
    kind?: 'text' | 'number' | 'duration' | 'size' | 'password' | 'lines' | 'file' | 'flag';
    /** Makes the input a choice. Maps each value to its title. */
    options?: Record<string, string>;
    value?: unknown;
    hint?: string;
    placeholder?: string;
    /** The default is 0. Null allows negative numbers. */
    min?: number | null;
    isRequired?: boolean;
    isAdvanced?: boolean;
    isWide?: boolean;
    /** The input gets the focus when its dialog opens. By default, the first input gets it. */
    hasFocus?: boolean;
}

/** What the user has entered, by the id of the field. */
type Inputs = Record<string, string | boolean | File>;

/** The inputs as values for a request. So the id of a field is checked against the request that gets its value. */
type ValuesOf<Fields extends readonly Field[]> = { -readonly [Each in Fields[number] as Each['id']]?: ValueOf<Each> };
type ValueOf<Input> = Input extends { kind: 'number' | 'duration' | 'size' } ? number
    : Input extends { kind: 'flag' } ? boolean
    : Input extends { kind: 'file' } ? File
    : Input extends { options: infer Options } ? Exclude<keyof Options, '' | number | symbol>
    : string;

/** An event of an input, a select or a text area. */
type FieldEvent = Event & { target: HTMLInputElement };

/** A column of a table (components/table.js). `sort` is the API's word for its order. */
interface Column<Row> {
    title: string;
    cell: (row: Row) => unknown;
    isNumber?: boolean;
    /** A phone leaves out the cell of a row for which this is true. */
    isMinor?: (row: Row) => boolean | undefined;
    sort?: QueueListParameters['sort'] | 'user';
}

/** A message in a list: from a peek, or from a read of a stream. */
type ListedMessage = With<ShownMessage, 'handle'>;

/** A message of a list, of the trash, or one that the user has received. */
type ShownMessage = With<Partial<Api.PeekedMessageResponse>, 'id' | 'publishedMs'>;

/** The state of a GET that is repeated (lib/resource.js). */
interface Resource<Data> {
    data?: Data;
    error?: ApiError;
    readAt?: number;
    isPrevious?: boolean;
    path?: string;
}

/** An entry of the navigation (main.js). `detail` shows the item that the address names. */
interface Page {
    id: string;
    title: string;
    view: () => unknown;
    detail?: () => unknown;
    isInHost?: boolean;
    /** The navigation has no entry for the page. */
    isUnlisted?: boolean;
    role?: Role;
}

/** Browsers have these parts of JSON, but TypeScript does not know them yet. */
interface JSON {
    parse(text: string, reviver: (key: string, value: any, context?: { source?: string }) => unknown): any;
    rawJSON(text: string): { rawJSON: string };
}

type Role = NonNullable<Api.WhoAmIResponse['role']>;

/** A point of the charts. A gap has only a time. */
type ChartPoint = Pick<Api.HistoryPoint, 'timeMs'> & { [Key in 'totals' | 'rates']?: Maybe<Api.HistoryPoint[Key]> };

/** SettingSchema.cs generates this module. */
declare module '*/setting-schema.js' {
    export const SCHEMA: Record<SettingName, SettingSchema>;
}

interface SettingSchema {
    type?: string;
    enum?: string[];
    description?: string;
    nullable: boolean;
    /** The value in a new queue, for each type of queue that has the setting. */
    defaults: Partial<Record<QueueType, unknown>>;
}

/** A setting of a queue, as an input (actions/queue-settings.js). */
interface Setting extends SettingSchema, Field {
    id: SettingName;
    /** The word for a missing value, such as `unlimited`. */
    unset?: string;
    usual?: unknown;
    format?(value: unknown): string;
}
