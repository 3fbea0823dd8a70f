// Availability: its range of time, its bars and figures, and when to ask for them again. The detector computes all of it.
import { get } from './api.js';
import { duration, time } from './clock.js';
import { counted, element, shape } from './dom.js';

/**
 * @typedef {{availability: ?number, outages: number, longest_outage_seconds: number, bar: ?Record<string, number[]>}} Figures
 * @typedef {{from: string, bucket_seconds: number, memory_only: boolean, known_since: string}} Period
 */

const RANGES = new Map([
  ['minutes', { seconds: 600, buckets: 60, words: '10 minutes', short: '10 min' }],
  ['hour', { seconds: 3600, buckets: 60, words: '60 minutes', short: '1 h' }],
  ['day', { seconds: 86_400, buckets: 48, words: '24 hours', short: '24 h' }],
  ['month', { seconds: 30 * 86_400, buckets: 30, words: '30 days', short: '30 d' }],
]);
/** From the bottom of a bucket to its top. */
const PARTS = { suspected: 'down or suspected', unknown: 'detector could not judge', paused: 'paused', left: 'left', trusted: 'trusted' };
/** An outage of a second must show in a bucket of a day. */
const MIN_SUSPECTED = 0.3;
const SOON_MS = 3000;

let chosen = '';
/** The shortest range with all that the detector knows, and at most a day. */
let automatic = 'minutes';

/** @param {string} [name] From the address. */
export function setRange(name) {
  chosen = RANGES.has(name) ? name : '';
}
export const chosenRange = () => chosen;
const range = () => chosen || automatic;
export const rangeWords = () => RANGES.get(range()).words;

/**
 * Fills a group with a button for each range.
 * @param {HTMLElement} group
 * @param {() => void} onChange
 * @returns {() => void} Marks the present range.
 */
export function rangeButtons(group, onChange) {
  const buttons = [...RANGES].map(([name, { short }]) => {
    const button = element('button', { type: 'button', value: name }, short);
    button.onclick = () => {
      chosen = name;
      onChange();
    };
    return button;
  });
  group.append(...buttons);
  return () => buttons.forEach((button) => button.setAttribute('aria-pressed', button.value === range()));
}

/**
 * @param {object} parameters
 * @param {AbortSignal} signal
 */
export async function availability(parameters, signal) {
  const asked = range();
  const { seconds, buckets } = RANGES.get(asked);
  const answer = await get('availability', { ...parameters, seconds, buckets }, signal);
  const known = (Date.parse(answer.to) - Date.parse(answer.known_since)) / 1000;
  automatic = ['minutes', 'hour'].find((name) => known <= RANGES.get(name).seconds) ?? 'day';
  return asked === range() ? answer : availability(parameters, signal);
}

/**
 * Rounded down, so that only a time without an outage has 100 %.
 * @param {Figures} [figures]
 */
export const share = (figures) => (figures?.availability == null ? '–' : `${Math.floor(figures.availability * 1e4 + 1e-9) / 100}\u00a0%`);

/** @param {Figures} [figures] */
export function outages(figures) {
  if (!figures?.outages) return figures ? 'no suspicion' : '';
  return `${counted(figures.outages, 'suspicion')}${figures.outages > 1 ? ', longest' : ' of'} ${duration(figures.longest_outage_seconds)}`;
}

/**
 * A bucket with an outage is taller, so colour is not its only sign.
 * @param {Figures} [figures]
 * @param {Period} [period]
 */
export function bar(figures, period) {
  if (!figures?.bar) return '';
  const paths = Object.fromEntries(['empty', ...Object.keys(PARTS)].map((part) => [part, '']));
  const buckets = figures.bar.trusted_seconds.map((_, index) => Object.keys(PARTS).map((part) => figures.bar[`${part}_seconds`][index]));
  buckets.forEach((seconds, x) => {
    const sum = seconds.reduce((a, b) => a + b);
    const suspected = seconds[0] ? Math.max(MIN_SUSPECTED, seconds[0] / sum) : 0;
    const height = suspected ? 24 : 16;
    let bottom = 12 + height / 2;
    if (!sum) paths.empty += `M${x} ${bottom}v-${height}h.75v${height}z`;
    Object.keys(PARTS).forEach((part, index) => {
      if (!seconds[index]) return;
      const size = Number((height * (index ? ((1 - suspected) * seconds[index]) / (sum - seconds[0]) : suspected)).toFixed(2));
      paths[part] += `M${x} ${bottom.toFixed(2)}v-${size}h.75v${size}z`;
      bottom -= size;
    });
  });
  const label = `Last ${rangeWords()}: ${figures.availability == null ? 'not judged' : `${share(figures)} up`}, ${outages(figures)}`;
  const drawing = shape('svg', { viewBox: `0 0 ${buckets.length - 0.25} 24`, preserveAspectRatio: 'none', role: 'img', 'aria-label': label },
    ...Object.entries(paths).filter(([, d]) => d).map(([part, d]) => shape('path', { class: part, d })));
  // The attribute makes a bar of another period differ, so that it replaces this one and its tooltips.
  const frame = element('div', { class: 'bar', 'data-from': period.from }, drawing);
  frame.onpointermove = (/** @type {PointerEvent} */ event) => {
    const { left, width } = frame.getBoundingClientRect();
    const index = Math.max(0, Math.min(buckets.length - 1, Math.floor(((event.clientX - left) / width) * buckets.length)));
    const parts = Object.values(PARTS).flatMap((words, part) => (buckets[index][part] ? `${words}: ${duration(buckets[index][part])}` : []));
    const start = Date.parse(period.from) + index * period.bucket_seconds * 1000;
    frame.title = [`${duration(period.bucket_seconds)} from ${time(start)}`, ...(parts.length ? parts : ['not watched'])].join('\n');
  };
  return frame;
}

export const legend = () => Object.entries({ trusted: '', ...PARTS, empty: 'not watched' })
  .map(([part, words]) => element('li', {}, element('span', { class: `swatch ${part}` }), words));

/** @param {Period} period */
export const coverage = (period) => (period.memory_only
  ? `The detector has no working state store, so the bars cover only its present run, since ${time(period.known_since)}.` : '');

/** Runs a request again and again, sooner after a change, and less often if it is slow. A hidden tab asks nothing. */
export class Refresher {
  /** @param {(signal: AbortSignal) => Promise<number>} request Returns the usual pause until the next one, in milliseconds. */
  constructor(request) {
    this.request = request;
    this.stop();
  }

  stop() {
    this.running?.abort();
    /** @type {?AbortController} */
    this.running = null;
    this.earliest = this.due = Infinity;
  }

  /** What is wanted has changed. */
  restart(delay = 0) {
    this.stop();
    this.earliest = this.due = performance.now() + delay;
  }

  /** The answer has changed. */
  hurry() {
    this.due = 0;
  }

  async tick() {
    const start = performance.now();
    if (this.running || start < Math.max(this.earliest, this.due)) return;
    const { signal } = (this.running = new AbortController());
    this.due = Infinity;
    const pause = await this.request(signal).catch(() => SOON_MS); // a banner reports a detector that does not answer
    if (signal.aborted) return;
    const end = performance.now();
    this.running = null;
    this.earliest = end + Math.max(SOON_MS, Math.min(30_000, 5 * (end - start)));
    this.due = Math.min(this.due, end + pause);
  }
}
