// Commands of kahuna-cli, as arguments of the program and as words of a request.

import { bytesOf, escaped, isPrintable, textOf } from './bytes.js';

/**
 * The name of a command, such as "delete by prefix", and what follows it. Keys, prefixes and values are bytes, so that they
 * differ from keywords, numbers and times.
 * @typedef {[string, ...(string | number | Uint8Array)[]]} Command
 */

// Where kahuna-cli expects a name, it would take these for a part of the command, or refuse them.
const keywords = /^(after|all|as|at|by|cmp|cmprev|ex|limit|nx|preview|session|xx|yes)$/i;

/** @param {string | Uint8Array} word @returns {boolean} Whether kahuna-cli takes the word as it is from an argument of its own. */
function isPlain(word) {
  const text = typeof word === 'string' ? word : textOf(word);
  // A dash begins an option, and by itself it stands for standard input.
  return text !== null && isPrintable(text) && !text.startsWith('-') && (typeof word === 'string' || !keywords.test(text));
}

/** @param {string | Uint8Array} word @returns {string} The word in the command language. */
function inLanguage(word) {
  if (typeof word !== 'string') return `"${escaped(word)}"`;
  return /^[\w./:@=-]+$/.test(word) ? word : inLanguage(bytesOf(word));
}

/**
 * Returns the arguments with which kahuna-cli runs the command. They are printable, because a terminal acts on control
 * characters that are pasted into it, even between quotes. Other words go into a line after -e, which has escapes.
 * @param {Command} command @returns {string[]}
 */
export function argumentsOf([name, ...rest]) {
  const words = rest.map(word => (typeof word === 'number' ? String(word) : word));
  if (!words.every(isPlain)) return ['-e', [name, ...words.map(inLanguage)].join(' ')];
  return [...name.split(' '), ...words.map(word => (typeof word === 'string' ? word : textOf(word)))];
}

/** @param {Command} command @returns {(string | {base64: string})[]} The words for POST /v1/command. */
export const wordsOf = command =>
  command.map(word => (word instanceof Uint8Array ? textOf(word) ?? { base64: word.toBase64() } : String(word)));

/** @param {string} name @param {string} prefix @returns {Command} A command whose only argument is an optional prefix. */
export const withPrefix = (name, prefix) => (prefix ? [name, bytesOf(prefix)] : [name]);
