// Indents JSON. Numbers, escapes and repeated names stay as they are written, which JSON.stringify() would not do.

const tokens = /"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:"]+/gs;
// Without a limit, the size of deeply nested text would grow with the square of its depth.
const depthMax = 32;

/** @param {string} text @returns {string | null} null if the text is not JSON. A byte-order mark is ignored. */
export function indented(text) {
  const json = text.replace(/^\ufeff/, '');
  try {
    JSON.parse(json);
  } catch {
    return null;
  }
  let depth = 0;
  const newLine = change => `\n${'  '.repeat(Math.min(depth += change, depthMax))}`;
  return json.match(tokens).map(token => {
    if (token === '{' || token === '[') return token + newLine(1);
    if (token === '}' || token === ']') return newLine(-1) + token;
    if (token === ',') return token + newLine(0);
    if (token === ':') return ': ';
    return token.startsWith('"') ? token : token.replace(/\s/g, '');
  }).join('');
}
