// The detector's clock. The browser's may be wrong, so only its monotonic timer and its time zone are used.

// Of the last beacons. One that waited on its way gives too small an offset.
let offsets = [];

export function setClock(at) {
  offsets = [...offsets.slice(-4), Date.parse(at) - performance.now()];
}
export const hasClock = () => offsets.length > 0;
/** Unix milliseconds. */
export const now = () => performance.now() + Math.max(...offsets);

// Swedish dates are those of ISO 8601.
const local = new Intl.DateTimeFormat('sv', { dateStyle: 'short', timeStyle: 'medium' });
const zones = new Intl.DateTimeFormat('en-GB', { timeZoneName: 'short' });

export const localTime = (at) => local.format(new Date(at));

/** With the zone at that instant, and with the date unless it is today. */
export function time(at, { date = !hasClock() || localTime(at).slice(0, 10) !== localTime(now()).slice(0, 10) } = {}) {
  return `${localTime(at).slice(date ? 0 : 11)} ${zones.formatToParts(new Date(at)).at(-1).value}`;
}

export function duration(seconds) {
  if (seconds == null) return 'unknown';
  const [, unit, name] = [[1, 0.001, 'ms'], [600, 1, 's'], [36000, 60, 'min'], [864000, 3600, 'h'], [Infinity, 86400, 'days']]
    .find(([limit]) => seconds < limit);
  return `${Number((seconds / unit).toPrecision(3))} ${name}`;
}
