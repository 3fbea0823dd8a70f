// Whether something is wrong: in the heading, and in the title and the icon of the tab.
import { $, marked, update } from './dom.js';

/** @typedef {{severity: string, text: string}} Headline */

/** Each severity has a sign beside its colour. The paths fill a square of 16. */
const LOOKS = {
  ok: { sign: '✓', colour: '#13795b', path: 'M4 8.4l2.8 2.8L12 5.2' },
  waiting: { sign: '•', colour: '#66707b', path: 'M4.5 8h.01M8 8h.01M11.5 8h.01' },
  warning: { sign: '▲', colour: '#b36200', path: 'M8 3.8v5M8 12.2h.01' },
  outage: { sign: '✕', colour: '#c62828', path: 'M5 5l6 6m0-6l-6 6' },
  offline: { sign: '?', colour: '#66707b', path: 'M5.7 6a2.3 2.3 0 1 1 3.4 2C8.4 8.4 8 8.7 8 9.4M8 12.2h.01' },
};
/** @type {Headline} */
let shown = { severity: 'waiting', text: 'Connecting…' };
let subject = '';

/** @param {string} severity */
function icon(severity) {
  const { colour, path } = LOOKS[severity];
  return `data:image/svg+xml,${encodeURIComponent(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 16 16"><circle cx="8" cy="8" r="8" fill="${colour}"/>`
    + `<path d="${path}" fill="none" stroke="#fff" stroke-width="1.8" stroke-linecap="round" stroke-linejoin="round"/></svg>`)}`;
}

/** @param {Headline} headline */
export function show(headline) {
  shown = headline;
  update($('verdict'), marked(headline.text));
  const title = [`${LOOKS[headline.severity].sign} ${headline.text}`, subject, 'Phi'].filter(Boolean).join(' · ');
  if (document.title !== title) document.title = title;
  if ($('headline').dataset.severity === headline.severity) return;
  $('headline').dataset.severity = headline.severity;
  $('icon').setAttribute('href', icon(headline.severity));
  $('sign').setAttribute('src', icon(headline.severity));
}

/** The last headline must not outlast the connection. */
export function showOffline() {
  show({ severity: 'offline', text: 'The state of the nodes is unknown' });
}

/** @param {string} name What the tab shows besides. */
export function setSubject(name) {
  subject = name;
  show(shown);
}
