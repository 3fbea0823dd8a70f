// What the character of a cell means, and how it looks. Each state has a sign or a size beside its colour.

const STATES = {
  D: { condition: 'down', words: 'down', colour: '--bad', sign: 'M2.5 2.5l5 5m0-5l-5 5' },
  S: { condition: 'suspected', words: 'suspected', colour: '--o1', sign: 'M5 2v3.8M5 6.8v1.3' },
  U: { condition: 'no-timeout', words: 'no timeout yet', colour: '--pale', sign: 'M3.2 3.2h3.6v3.6H3.2z' },
  H: { condition: 'held', words: 'held', colour: '--held', sign: 'M5 2.3L7.7 5 5 7.7 2.3 5z' },
  P: { condition: 'paused', words: 'paused', colour: '--accent', sign: 'M3.6 2.5v5M6.4 2.5v5' },
  N: { condition: 'new', words: 'new', colour: '--pale', sign: 'M4 5h2' },
  L: { condition: 'left', words: 'left', colour: '--line', sign: 'M2.5 7.5l5-5' },
};
for (let tenth = 0; tenth < 10; tenth++) {
  const share = `${tenth * 10} to ${tenth * 10 + 10} % of its timeout used`;
  STATES[tenth] = { condition: 'up', words: `trusted, ${share}`, colour: '--used', tenth, share: (tenth + 0.5) / 10 };
  STATES['abcdefghij'[tenth]] = { condition: 'late', words: `late, ${share}`, colour: '--late', sign: 'M5 3l2.3 4H2.7z', tenth, share: (tenth + 0.5) / 10 };
}

export const FREE = '-';
export const LEGEND = [['0369', 'trusted: fills as the timeout is used'], ['j', 'late'], ...[...'SDHPNUL'].map((code) => [code, STATES[code].words])];
export const conditionOf = (code) => STATES[code]?.condition;
/** How much of its timeout the node has used, from 0 to 1; undefined if no timeout is running. */
export const shareOf = (code) => ('DSH'.includes(code) ? 1 : STATES[code]?.share);
export const describe = (code) => STATES[code]?.words ?? 'forgotten';
export const colour = (name) => getComputedStyle(document.documentElement).getPropertyValue(name);

/** The pixels of a square cell for each character. */
export function sprites(size) {
  const context = new OffscreenCanvas(size, size).getContext('2d', { willReadFrequently: true });
  context.scale(size / 10, size / 10);
  Object.assign(context, { strokeStyle: colour('--paper'), lineWidth: 1.3 });
  return Object.fromEntries(Object.entries(STATES).map(([code, { colour: own, sign, tenth = 9 }]) => {
    const fill = (name, opacity, height = 10) =>
      Object.assign(context, { fillStyle: colour(name), globalAlpha: opacity }).fillRect(0, 10 - height, 10, height);
    fill('--fresh', 1);
    fill(own, sign ? 0.55 + tenth / 20 : tenth / 14);
    if (!sign && size >= 8) fill(own, 0.5, tenth + 0.5);
    context.globalAlpha = 1;
    if (sign && size >= 6) context.stroke(new Path2D(sign));
    return [code, context.getImageData(0, 0, size, size)];
  }));
}
