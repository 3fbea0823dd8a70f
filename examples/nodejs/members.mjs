// Follows the living members of a group by server-sent events, and prints them at each change. It needs Node.js 18 or later.
//
//     node examples/nodejs/members.mjs http://127.0.0.1:7780 shop
//
// PHI_TOKEN may have the token that 'phi invite --http --subscriber' prints.

const headers = process.env.PHI_TOKEN ? { Authorization: `Bearer ${process.env.PHI_TOKEN}` } : undefined;

/** @typedef {{ node: string, labels: Record<string, string> }} Member */
/** @typedef {Map<string, Member>} Members */
/** @typedef {{ kind: string, member?: Member, reason?: string, epoch?: number, keep_seconds?: number, listening_seconds?: number }} Message */

/** The members. The table outlasts each connection, because a detector that has lost its state must first hear them again. */
class MemberTable {
    /** @type {Map<string, Message>} The last `joined` or `updated` of each member. */
    #entries = new Map();
    /** @type {Set<string>} The members that the present connection has not named yet. */
    #unconfirmed = new Set();
    #wasLive = false;
    #hasNews = false;
    #onChange;

    /** @param {(members: Members) => void} onChange */
    constructor(onChange) {
        this.#onChange = onChange;
    }

    beginConnection() {
        this.#unconfirmed = new Set(this.#entries.keys());
    }

    /** @param {Message} message */
    apply(message) {
        switch (message.kind) {
            case "joined":
            case "updated":
                this.#entries.set(message.member.node, message);
                this.#unconfirmed.delete(message.member.node);
                this.#hasNews = true;
                break;
            case "lost":
                this.#remove(message.member.node);
                break;
            case "live":
                this.#wasLive = true;
                this.#hasNews = true;
                break;
            case "stale":
                console.error(`the members may be out of date: ${message.reason}`);
                break;
            case "beacon":
                this.#removeUnheard(message);
                this.#report();
                break;
        }
    }

    /**
     * At a beacon, the detector has named all members that it knows. In another epoch, it may not have heard the others yet.
     * @param {Message} beacon
     */
    #removeUnheard(beacon) {
        for (const node of this.#unconfirmed) {
            const entry = this.#entries.get(node);
            if (entry.epoch === beacon.epoch || beacon.listening_seconds >= entry.keep_seconds) this.#remove(node);
        }
    }

    /** @param {string} node */
    #remove(node) {
        this.#unconfirmed.delete(node);
        if (this.#entries.delete(node)) this.#hasNews = true;
    }

    #report() {
        if (!this.#wasLive || !this.#hasNews) return;
        this.#hasNews = false;
        this.#onChange(new Map([...this.#entries].map(([node, entry]) => [node, entry.member])));
    }
}

/**
 * A promise that fails when the signal is aborted. In Node.js 18, fetch can miss the abort after a garbage collection, and then waits on.
 * @param {AbortSignal} signal
 * @returns {Promise<never>}
 */
function aborted(signal) {
    return new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
}

/**
 * Reads one connection until it fails.
 * @param {string} url
 * @param {MemberTable} table
 */
async function readStream(url, table) {
    // The detector sends something every second, so a longer silence means that the connection is broken.
    const connection = new AbortController();
    const startTimer = () => setTimeout(() => connection.abort(), 5000);
    let timer = startTimer();
    try {
        const response = await Promise.race([fetch(url, { headers, signal: connection.signal }), aborted(connection.signal)]);
        if (!response.ok) throw new Error(`status ${response.status}: ${await response.text()}`);
        const reader = response.body.pipeThrough(new TextDecoderStream(), { signal: connection.signal }).getReader();
        table.beginConnection();
        let unfinished = "";
        for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
            clearTimeout(timer);
            timer = startTimer();
            const lines = (unfinished + chunk.value).split("\n");
            unfinished = lines.pop();
            for (const line of lines.filter(text => text.startsWith("data:"))) {
                table.apply(JSON.parse(line.slice("data:".length)));
            }
        }
        throw new Error("the stream has ended");
    } finally {
        clearTimeout(timer);
        connection.abort();
    }
}

/**
 * Follows the members for ever. While the detector is away, the last members stay in effect.
 * @param {string} detector
 * @param {string} group
 * @param {(members: Members) => void} onChange
 */
async function followMembers(detector, group, onChange) {
    const url = `${detector}/api/v1/events?view=members&keep=true&group=${encodeURIComponent(group)}`;
    const table = new MemberTable(onChange);
    for (;;) {
        await readStream(url, table).catch(error => console.error(`the members may be out of date: ${error.cause ?? error}`));
        await new Promise(resolve => setTimeout(resolve, 1000));
    }
}

if (process.argv.length !== 4) {
    console.error("usage: members.mjs URL GROUP");
    process.exit(64);
}
followMembers(process.argv[2], process.argv[3], members => console.log(`members: [${[...members.keys()].sort().join(", ")}]`));
// Your program's own work goes here.
