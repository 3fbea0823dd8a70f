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
export function time(at, { date = !hasClock() || localTime(at).slice(0, 10) !== localTime(now()).slice(0, 10), seconds = true } = {}) {
  return `${localTime(at).slice(date ? 0 : 11, seconds ? 19 : 16)} ${zones.formatToParts(new Date(at)).at(-1).value}`;
}

/** As a person says it: 3.2 s, 9 min, 2 h 5 min, 1 d 12 h. */
export function duration(seconds) {
  if (seconds == null) return 'unknown';
  if (seconds < 0.9995) return `${Number((seconds * 1000).toPrecision(3))} ms`;
  if (seconds < 59.5) return `${Number(seconds.toPrecision(2))} s`;
  const [minutes, hours] = [Math.round(seconds / 60), Math.round(seconds / 3600)];
  const parts = minutes < 24 * 60 ? { h: Math.floor(minutes / 60), min: minutes % 60 } : { d: Math.floor(hours / 24), h: hours % 24 };
  return Object.entries(parts).filter(([, count]) => count).map(([unit, count]) => `${count} ${unit}`).join(' ');
}
