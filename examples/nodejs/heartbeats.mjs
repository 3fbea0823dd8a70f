// Sends a heartbeat by HTTP every second, and says goodbye at SIGTERM or SIGINT. It needs Node.js 18 or later.
//
//     node examples/nodejs/heartbeats.mjs 'http://127.0.0.1:7780/heartbeat/shop/web-1?label=zone=eu-1'
//
// With several detectors, give one URL for each. PHI_TOKEN may have the token that 'phi invite --http' prints.

const headers = process.env.PHI_TOKEN ? { Authorization: `Bearer ${process.env.PHI_TOKEN}` } : undefined;
// It differs at each start, so that Phi can tell a restart from a stall.
const life = `${Date.now()}-${process.pid}`;

/**
 * A promise that fails when the signal is aborted. In Node.js 18, fetch can miss the abort after a garbage collection, and then waits on.
 * @param {AbortSignal} signal
 * @returns {Promise<never>}
 */
function aborted(signal) {
    return new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
}

/**
 * Starts heartbeats in the background. They stop if the event loop is blocked, so Phi also finds a program that hangs.
 * @param {string} url
 * @returns {(isStop: boolean) => Promise<void>} A function that ends the heartbeats, and says goodbye. A stop is no finished work.
 */
function startHeartbeats(url) {
    let lastProblem = "";

    /** @param {string} suffix */
    async function call(suffix) {
        const timeLimit = new AbortController();
        const timeout = setTimeout(() => timeLimit.abort(), 3000);
        const target = new URL(url);
        target.pathname = target.pathname.replace(/\/?$/, suffix);
        target.searchParams.set("every", "1s");
        target.searchParams.set("life", life);
        let problem = "";
        try {
            const timeIsUp = aborted(timeLimit.signal);
            const response = await Promise.race([fetch(target, { method: "POST", headers, signal: timeLimit.signal }), timeIsUp]);
            const answer = await Promise.race([response.text(), timeIsUp]);
            if (!response.ok) problem = `status ${response.status}: ${answer}`;
        } catch (error) {
            problem = String(error.cause ?? error);
        }
        clearTimeout(timeout);
        if (problem && problem !== lastProblem) console.error(`no heartbeat reaches ${url}: ${problem}`);
        lastProblem = problem;
    }

    // A slow call does not delay the next one.
    let pending = call("");
    const timer = setInterval(() => {
        pending = Promise.all([pending, call("")]).then(() => {});
    }, 1000);

    return async isStop => {
        clearInterval(timer);
        await pending; // a heartbeat that arrived after the goodbye would undo it
        await call(isStop ? "/stop" : "/leave");
    };
}

const goodbyes = process.argv.slice(2).map(startHeartbeats);
if (goodbyes.length === 0) {
    console.error("usage: heartbeats.mjs URL...");
    process.exit(64);
}
for (const signal of ["SIGTERM", "SIGINT"]) {
    process.once(signal, async () => {
        await Promise.all(goodbyes.map(sayGoodbye => sayGoodbye(signal === "SIGTERM")));
        process.exit(0);
    });
}
// Your program's own work goes here.
