// Follows the living members of a group by server-sent events, and prints them at each change. It needs Node.js 18 or later.
//
//     node examples/nodejs/members.mjs http://127.0.0.1:7780 shop
//
// PHI_TOKEN may have the token that 'phi invite --http --subscriber' prints.

const headers = process.env.PHI_TOKEN ? { Authorization: `Bearer ${process.env.PHI_TOKEN}` } : undefined;

/** @typedef {Map<string, { node: string, labels: Record<string, string> }>} Members */

/**
 * Reads one connection until it fails. Each connection begins with all members, so it fills a table of its own.
 * @param {string} url
 * @param {(members: Members) => void} onChange
 */
async function readStream(url, onChange) {
    // The detector sends something every second, so a longer silence means that the connection is broken.
    const connection = new AbortController();
    const startTimer = () => setTimeout(() => connection.abort(), 5000);
    let timer = startTimer();
    try {
        const response = await fetch(url, { headers, signal: connection.signal });
        if (!response.ok) throw new Error(`status ${response.status}: ${await response.text()}`);
        const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
        const members = new Map();
        let isLive = false;
        let unfinished = "";
        for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
            clearTimeout(timer);
            timer = startTimer();
            const lines = (unfinished + chunk.value).split("\n");
            unfinished = lines.pop();
            for (const line of lines.filter(text => text.startsWith("data:"))) {
                const { kind, member, reason } = JSON.parse(line.slice("data:".length));
                if (kind === "joined" || kind === "updated") members.set(member.node, member);
                if (kind === "lost") members.delete(member.node);
                if (kind === "live") isLive = true;
                if (kind === "stale") console.error(`the members may be out of date: ${reason}`);
                else if (isLive) onChange(new Map(members));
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
    const url = `${detector}/api/v1/events?view=members&group=${encodeURIComponent(group)}`;
    for (;;) {
        await readStream(url, onChange).catch(error => console.error(`the members may be out of date: ${error.cause ?? error}`));
        await new Promise(resolve => setTimeout(resolve, 1000));
    }
}

if (process.argv.length !== 4) {
    console.error("usage: members.mjs URL GROUP");
    process.exit(64);
}
followMembers(process.argv[2], process.argv[3], members => console.log(`members: [${[...members.keys()].sort().join(", ")}]`));
// Your program's own work goes here.
