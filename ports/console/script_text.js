// Finds the parameters of a script, and the place that an answer names.

import { bytesOf } from './bytes.js';

// Strings, quoted names and comments are matched too, so that an @ in them is skipped.
const tokens = /"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|`[^`]*`|#[^\n]*|@(\w+)/gs;

/** @param {string} script @returns {string[]} The names without the @, each once, in their order. */
export const parametersIn = script => [...new Set([...script.matchAll(tokens)].map(([, name]) => name).filter(Boolean))];

/** @typedef {{line: number, before: string, after: string, offset: number}} Place The line's two parts, and the index in the script. */

/** @param {string} script @param {string} answer The shell's text, whose columns count bytes. @returns {Place | null} */
export function placeIn(script, answer) {
  const [, line, column] = (answer.match(/^(?:error: invalid_argument:|thrown in) line (\d+), column (\d+): /) ?? []).map(Number);
  const lines = script.split('\n');
  if (!(line >= 1 && line <= lines.length && column >= 1)) return null;
  const text = lines[line - 1];
  const before = new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytesOf(text).subarray(0, column - 1), { stream: true });
  const offset = lines.slice(0, line - 1).reduce((sum, earlier) => sum + earlier.length + 1, before.length);
  return { line, before, after: text.slice(before.length), offset };
}
