// Pieces that several views share.

import { escaped, textOf } from './bytes.js';
import { fieldText, fieldsOf, partsOf } from './redis.js';
import { state } from './server.js';

export const problem = text => (text ? m('.sheet.error', { role: 'alert' }, text) : null);

export function table(heads, rows, empty = 'Nothing here.') {
  if (rows.length === 0) return m('p.faint', empty);
  // A narrow window stacks the cells, and shows each with its heading (style.css).
  const label = ({ dom }) => heads.forEach((head, i) => dom.style.setProperty(`--head${i + 1}`, JSON.stringify(head)));
  const headings = m('thead', m('tr', heads.map(head => m('th', { scope: 'col' }, head))));
  return m('.scroll', m('table', { role: 'table', oncreate: label, onupdate: label }, headings, m('tbody', rows)));
}

/** @param {number} bytes @returns {string} */
export function size(bytes) {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  const unit = Math.min(Math.floor(Math.log2(Math.max(bytes, 1)) / 10), units.length - 1);
  const amount = bytes / 1024 ** unit;
  return `${amount.toFixed(unit !== 0 && amount < 10 ? 1 : 0)} ${units[unit]}`;
}

/** 65000 → "1 min 5 s" */
export function span(ms) {
  const units = [['d', 86_400_000], ['h', 3_600_000], ['min', 60_000], ['s', 1000]];
  const first = units.findIndex(([, size]) => ms >= size);
  if (first < 0) return `${Math.max(0, Math.round(ms))} ms`;
  const [name, size] = units[first];
  const next = units[first + 1];
  const rest = next ? Math.floor((ms % size) / next[1]) : 0;
  return `${Math.floor(ms / size)} ${name}${rest ? ` ${rest} ${next[0]}` : ''}`;
}

/** The time of a commit timestamp: Unix ms in its upper 48 bits. */
export const timeOf = modified => (modified === null ? null : new Date(Number(BigInt(modified) >> 16n)));

export const moment = date => {
  if (!date) return '';
  const isToday = date.toDateString() === new Date().toDateString();
  const exact = date.toISOString();
  return m('time', { title: exact, datetime: exact }, isToday ? date.toLocaleTimeString() : date.toLocaleString());
};

/** @param {number | null} expires Unix time in ms. @returns {string} What follows the word "expires". */
export function timeLeft(expires) {
  if (!expires) return 'never';
  return expires > Date.now() ? `in ${span(expires - Date.now())}` : `${span(Date.now() - expires)} ago`;
}

const nameMax = 60;

/** @param {string} name @returns {string} The name, without its middle if it is long. Similar names mostly differ at their ends. */
export function shortened(name) {
  const letters = [...name];
  return letters.length <= nameMax ? name : `${letters.slice(0, nameMax / 2).join('')}…${letters.slice(-nameMax / 3).join('')}`;
}

/** @param {string} name @returns {object} The shortened name. Its tooltip has all of it. */
export const nameOf = name => m('span', { title: name }, shortened(name));

const previewMax = 200;

/** @param {Uint8Array | null} value @returns {string} The beginning of a value, for a table. */
export function preview(value) {
  if (value === null) return '';
  const fields = fieldsOf(value)?.slice(0, previewMax).map(field => fieldText(field.map(bytes => bytes.subarray(0, previewMax))));
  return (fields ? `hash {${fields.join(', ')}}` : textOf(value) ?? escaped(value.subarray(0, previewMax))).slice(0, previewMax);
}

/** @param {string} path @param {Record<string, string | undefined>} parameters @returns {string} The address of a view. */
export function addressOf(path, parameters) {
  const query = m.buildQueryString(Object.fromEntries(Object.entries(parameters).filter(([, value]) => value)));
  return query ? `${path}?${query}` : path;
}

/** @param {string} href @param {any} text @param {object} [attributes] @returns {object} A link to a view. */
export const link = (href, text, attributes) => m('a', { href, oncreate: m.route.link, onupdate: m.route.link, ...attributes }, text);

/**
 * Links to a key. A name that is not UTF-8 has no link, because an address cannot hold it.
 * @param {string | Uint8Array} key In a string, the client has replaced such bytes with U+FFFD. @param {string} [space] @returns {object}
 */
export function linkToKey(key, space, folder = '') {
  const name = typeof key === 'string' ? key : textOf(key);
  if (name === null || (name === key && name.includes('\ufffd'))) return nameOf(name ?? escaped(key));
  return link(addressOf('/key', { name, space }), shortened(name.startsWith(folder) && name !== folder ? name.slice(folder.length) : name), { title: name });
}

/** The folders above a key or a prefix. */
export function foldersOf(name, space) {
  const parts = partsOf(name).slice(0, -1);
  const up = [['all keys/', ''], ...parts.map((part, i) => [part, parts.slice(0, i + 1).join('')])];
  return up.map(([part, prefix]) =>
    [link(addressOf('/keys', { prefix, space }), shortened(part.slice(0, -1) || '(empty)')), ` ${part.at(-1)} `]);
}

/** @param {{dom: HTMLElement}} created An element that takes the keyboard focus when it appears. */
export const focus = ({ dom }) => dom.focus();

/** @param {object} object @param {string} name @returns {object} The attributes of an input that edits this property. */
export const bound = (object, name) => ({ value: object[name], oninput: event => { object[name] = event.target.value; } });

/** @param {() => void} work @returns {object} The attributes of a form that does this when it is submitted. */
export const submits = work => ({ onsubmit: event => { event.preventDefault(); work(); } });

export const allowChanges = () => m('label', [
  m('input[type=checkbox]', { checked: state.mayChange, onchange: event => { state.mayChange = event.target.checked; } }),
  ' Allow changes',
]);

/** A component, so that it is drawn after the view that sets the command. */
export const CommandLine = {
  view: () => (state.line ? m('.command', ['In a shell: ', m('code', `kahuna-cli ${state.line}`)]) : null),
};
