// The types of the files in the console's folder `vendor`, from their npm packages.
declare module '*/preact.module.js' {
    export * from 'preact';
}

declare module '*/hooks.module.js' {
    export * from 'preact/hooks';
}

declare module '*/dagre.esm.js' {
    export * from '@dagrejs/dagre';
}

declare module '*/oauth4webapi/index.js' {
    export * from 'oauth4webapi';
}

/** The tag `html`, as templates.js calls it. */
declare module '*/htm.module.js' {
    interface Html {
        (...nodes: unknown[]): import('preact').VNode;
        element(attributes?: Attributes): unknown;
    }

    interface Attributes {
        onInput?(event: FieldEvent): void;
        onChange?(event: FieldEvent): void;
        [name: string]: unknown;
    }

    const htm: { bind(h: unknown): Html };
    export default htm;
}
