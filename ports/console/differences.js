// Two texts compared line by line.

import { diffLines } from './lib/diff.js';

const linesMax = 4000;

export function differences(before, after) {
  if (before === after) return m('p.faint', 'No difference.');
  const isLong = before.split('\n').length + after.split('\n').length > linesMax;
  const parts = isLong ? [{ removed: true, value: before }, { added: true, value: after }] : diffLines(before, after);
  return m('pre.difference', parts.flatMap(part => {
    const tag = part.added ? 'ins' : part.removed ? 'del' : 'span';
    const lines = part.value.replace(/\n$/, '').split('\n');
    // Unchanged lines are shown only near changes.
    const shown = tag === 'span' && lines.length > 8 ? [...lines.slice(0, 3), `… ${lines.length - 6} lines …`, ...lines.slice(-3)] : lines;
    return shown.map(line => m(tag, line || ' '));
  }));
}
