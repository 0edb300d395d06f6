// A value as the fields of a hash, as indented JSON, as text or in hexadecimal.

import { hexLines, readable, textOf } from './bytes.js';
import { indented } from './json.js';
import { table } from './parts.js';
import { fieldText, fieldsOf } from './redis.js';

export const shownMax = 256 * 1024;
const hexMax = 64 * 1024;

/** @param {Uint8Array} bytes @returns {string} */
const asHex = bytes => hexLines(bytes.subarray(0, hexMax)) + (bytes.length > hexMax ? `… and ${bytes.length - hexMax} more bytes` : '');

/** @param {Uint8Array} bytes @returns {string} The value for a comparison of lines. A hash has a line for each field. */
export const inLines = bytes => fieldsOf(bytes)?.map(field => `${fieldText(field)}\n`).join('') ?? readable(bytes);

function download(name, bytes) {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob([bytes]));
  link.download = name.split('/').at(-1) || 'value';
  link.click();
  URL.revokeObjectURL(link.href);
}

/** @param {Uint8Array} bytes @returns {[string, string | string[][]][]} The name and content of each form of the value, best first. */
function formsOf(bytes) {
  if (bytes.length > shownMax) return [];
  const text = textOf(bytes);
  const fields = fieldsOf(bytes)?.map(field => field.map(readable)) ?? null;
  return [['fields', fields], ['json', text === null ? null : indented(text)], ['text', text], ['hex', asHex(bytes)]]
    .filter(([, shown]) => shown !== null);
}

/** @param {string} form @param {string | string[][]} shown @returns {object} */
function formView(form, shown) {
  if (form !== 'fields') return m('pre.difference', { class: form }, shown);
  const rows = shown.map(([name, value]) => m('tr', [m('td.name.mono', name), m('td', m('pre', value))]));
  return m('.difference', table(['field', 'value'], rows));
}

/** `name` and `value` are those of a key. Its children are further buttons. */
export const Value = {
  view({ state: own, attrs: { name, value }, children }) {
    if (own.value !== value) Object.assign(own, { value, forms: formsOf(value) });
    const [chosen, shown] = own.forms.find(([form]) => form === own.form) ?? own.forms[0] ?? [];
    return m('div', [
      m('.row', [
        own.forms.map(([form]) => m('button', { 'aria-pressed': String(form === chosen), onclick: () => { own.form = form; } }, form)),
        m('button', { onclick: () => download(name, value) }, 'Download'),
        children,
      ]),
      chosen ? formView(chosen, shown) : m('p', `${value.length} bytes are too many to show; download the value instead.`),
    ]);
  },
};
