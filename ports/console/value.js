// A value as text, as indented JSON or in hexadecimal.

import { hexOf, textOf } from './bytes.js';
import { indented } from './json.js';

export const shownMax = 256 * 1024;
const hexMax = 64 * 1024;

/** @param {Uint8Array} bytes @returns {string} */
const asHex = bytes => hexOf(bytes.subarray(0, hexMax), ' ').replace(/ (.{1,47})/g, '$1\n')
  + (bytes.length > hexMax ? `… and ${bytes.length - hexMax} more bytes` : '');

function download(name, bytes) {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob([bytes]));
  link.download = name.split('/').at(-1) || 'value';
  link.click();
  URL.revokeObjectURL(link.href);
}

/** @param {Uint8Array} bytes @returns {[string, string][]} The name and the text of each form in which the value can be shown. */
function formsOf(bytes) {
  if (bytes.length > shownMax) return [];
  const text = textOf(bytes);
  return [['text', text], ['json', text === null ? null : indented(text)], ['hex', asHex(bytes)]].filter(([, shown]) => shown !== null);
}

/** `name` and `value` are those of a key. Its children are further buttons. */
export const Value = {
  view({ state: own, attrs: { name, value }, children }) {
    if (own.value !== value) Object.assign(own, { value, forms: formsOf(value) });
    const [chosen, text] = own.forms.find(([form]) => form === own.form) ?? own.forms[0] ?? [];
    return m('div', [
      m('.row', [
        own.forms.map(([form]) => m('button', { 'aria-pressed': String(form === chosen), onclick: () => { own.form = form; } }, form)),
        m('button', { onclick: () => download(name, value) }, 'Download'),
        children,
      ]),
      chosen ? m('pre.difference', text) : m('p', `${value.length} bytes are too many to show; download the value instead.`),
    ]);
  },
};
