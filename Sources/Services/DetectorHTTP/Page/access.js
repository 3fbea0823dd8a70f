// The operator's token, and what it allows.
import { setToken } from './api.js';
import { $, onSubmit, update } from './dom.js';

let granted = { tokens: true, rights: [] };

export function setRights(hello) {
  granted = hello;
  update($('access'), hello.rights.some((right) => right !== 'read') ? 'Operator' : 'Read-only');
}

export function askForToken(reason) {
  update($('token-note'), reason);
  $('no-tokens').hidden = granted.tokens;
  $('token-source').hidden = !granted.tokens;
  if (!$('sign-in').open) $('sign-in').showModal();
}

/** Asks for a token if the right is missing. */
export function may(right) {
  if (!granted.rights.includes(right)) askForToken(`This needs a token with the right '${right}'.`);
  return granted.rights.includes(right);
}

export function onToken(action) {
  $('access').onclick = () => askForToken('With the token of an operator, you can tune, pause, and forget nodes.');
  $('cancel').onclick = () => $('sign-in').close();
  onSubmit($('token'), () => {
    setToken($('secret').value, $('lasting').checked);
    $('token').reset();
    $('sign-in').close();
    action();
  });
}
