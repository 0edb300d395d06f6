// Names and values are bytes. These functions show them as text without losing any.

const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** @param {string} text @returns {Uint8Array} */
export const bytesOf = text => new TextEncoder().encode(text);

/** @param {Uint8Array} bytes @returns {string | null} The text, with its byte-order mark; null if the bytes are not UTF-8. */
export function textOf(bytes) {
  try {
    return utf8.decode(bytes);
  } catch {
    return null;
  }
}

/**
 * Returns a field of a node's answer, which is named NAME_base64 if it is not UTF-8.
 * @param {Record<string, any>} answer @param {string} name @returns {Uint8Array | null}
 */
export function fieldOf(answer, name) {
  const encoded = answer[`${name}_base64`];
  if (encoded !== undefined) return Uint8Array.fromBase64(encoded);
  return answer[name] === undefined ? null : bytesOf(answer[name]);
}

/** @param {Uint8Array} one @param {Uint8Array} other @returns {boolean} */
export const isSame = (one, other) => one.length === other.length && one.every((byte, i) => byte === other[i]);

/** @param {Uint8Array} bytes @param {string} prefix @returns {string} Each byte as the prefix and two hexadecimal digits. */
export const hexOf = (bytes, prefix) => bytes.toHex().replace(/../g, `${prefix}$&`);

/** @param {Uint8Array} bytes @returns {string} Lines of 16 bytes, in hexadecimal and as ASCII characters. */
export const hexLines = bytes => Array.from({ length: Math.ceil(bytes.length / 16) }, (_, line) => {
  const part = bytes.subarray(line * 16, line * 16 + 16);
  const letters = String.fromCharCode(...part).replace(/[^ -~]/g, '.');
  return `${hexOf(part, ' ').slice(1).padEnd(47)}  ${letters}\n`;
}).join('');

// Control characters, and characters that are invisible, look like a blank or reorder the text around them.
const unprintable = /(?! )[\p{C}\p{Z}]/gu;
const shortEscapes = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

/** @param {string} text @returns {boolean} */
export const isPrintable = text => text.search(unprintable) < 0;

/** @param {Uint8Array} bytes @returns {string} The bytes as kahuna-cli reads them between double quotes, in printable characters. */
export function escaped(bytes) {
  const text = textOf(bytes);
  if (text !== null)
    return text.replace(/["\\]/g, '\\$&').replace(unprintable, letter => shortEscapes[letter] ?? hexOf(bytesOf(letter), '\\x'));
  return Array.from(bytes, byte => (byte < 0x80 ? escaped(Uint8Array.of(byte)) : hexOf(Uint8Array.of(byte), '\\x'))).join('');
}

/** @param {Uint8Array} bytes @returns {string} The text, or escapes if the bytes are not UTF-8. */
export const readable = bytes => textOf(bytes) ?? escaped(bytes);
