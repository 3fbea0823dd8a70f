// Requests, and the stream of events. Addresses are relative, so that a proxy can serve the page below a prefix.
import { withQuery } from './dom.js';

/** A lasting token also serves new tabs, such as the one that an alert's link opens. */
export function setToken(token, isLasting) {
  for (const storage of [sessionStorage, localStorage]) storage.removeItem('token');
  (isLasting ? localStorage : sessionStorage).setItem('token', token.trim());
}

export const savedToken = () => sessionStorage.getItem('token') || localStorage.getItem('token');

async function send(address, options) {
  const token = savedToken();
  // Behind a proxy without TLS, this header is all that tells the page from another site.
  const headers = { 'Phi-Page': '1', ...options.headers, ...(token && { Authorization: `Bearer ${token}` }) };
  const response = await fetch(`api/v1/${address}`, { ...options, headers, cache: 'no-store' });
  if (response.ok) return response;
  const { error } = await response.json().catch(() => ({}));
  throw Object.assign(new Error(error?.message ?? `the server answered ${response.status}`), { status: response.status, code: error?.code });
}

export const get = async (path, parameters, signal) => (await send(withQuery(path, parameters), { signal })).json();
export const post = async (path, body) =>
  (await send(path, { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(body) })).json();

const SILENCE_MS = 2500; // a beacon arrives each second
const GIVE_UP_MS = 10_000;
const RETRY_MS = 1000;

/** Does what `EventSource` does, which can neither send a token nor notice silence. */
export class Stream {
  /** Of the last message. Empty to begin anew. */
  lastID = '';
  #connection;

  /** `handlers` has a function for each type of message, and `broken(error)`. */
  constructor(handlers) {
    this.handlers = handlers;
  }

  close() {
    this.#connection?.abort();
  }

  async open(parameters) {
    this.close();
    const { signal } = (this.#connection = new AbortController());
    while (!signal.aborted) {
      const error = await this.#read(parameters, signal).catch((failure) => failure);
      if (signal.aborted) return;
      this.handlers.broken(error);
      if (error?.code && error.status < 429) return; // the detector would refuse it again, unlike a proxy
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    }
  }

  async #read(parameters, closed) {
    const attempt = new AbortController();
    let heard = performance.now();
    const watch = setInterval(() => {
      if (performance.now() - heard > SILENCE_MS) this.handlers.broken();
      if (performance.now() - heard > GIVE_UP_MS) attempt.abort();
    }, 200);
    try {
      const response = await send(withQuery('events', parameters), {
        headers: this.lastID ? { 'Last-Event-ID': this.lastID } : {},
        signal: AbortSignal.any([closed, attempt.signal]),
      });
      const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
      for (let rest = ''; ;) {
        const { value, done } = await reader.read();
        if (done || closed.aborted) return;
        heard = performance.now();
        const messages = (rest + value).split('\n\n');
        rest = messages.pop();
        for (const message of messages) this.#dispatch(message);
      }
    } finally {
      clearInterval(watch);
      attempt.abort();
    }
  }

  #dispatch(message) {
    const fields = { event: 'message', id: this.lastID };
    for (const line of message.split('\n')) fields[line.slice(0, line.indexOf(':'))] = line.slice(line.indexOf(':') + 2);
    this.lastID = fields.id;
    if (!fields.data) return; // a detector that starts sends only `retry`
    try {
      this.handlers[fields.event]?.(JSON.parse(fields.data));
    } catch (error) {
      reportError(error); // a fault of the page, and not of the connection
    }
  }
}
