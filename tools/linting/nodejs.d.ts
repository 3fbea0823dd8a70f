// What the examples use of Node.js, for tsc. Not every build of Node.js comes with its own declarations.
declare const process: {
    readonly argv: string[];
    readonly env: Record<string, string | undefined>;
    readonly pid: number;
    exit(status: number): never;
    once(signal: string, listener: () => void): void;
};
