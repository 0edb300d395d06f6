// A text area turns CR LF and CR into LF, and a byte-order mark is easily deleted in it unseen. These functions put both back.

const mark = '\ufeff';
// The comparison needs memory for the square of this number.
const editsMax = 3000;

/** @param {string} text @returns {string} The text as it is edited: with LF, and without a byte-order mark. */
export const editable = text => text.replace(/^\ufeff/, '').replace(/\r\n?/g, '\n');

/**
 * Finds the lines that two texts have in common, by Myers's algorithm. Unlike the library that shows differences, it gives up
 * before it blocks the page.
 * @param {string[]} before @param {string[]} after
 * @returns {number[] | null} For each common line of `after` its position in `before`; null if too many lines differ.
 */
function commonLines(before, after) {
  // reach[edits][deleted] is how far a path of that many edits, of which that many are deletions, gets in `before`.
  const reach = [];
  const isDeletion = (edits, deleted) => deleted === edits || (deleted > 0 && reach[edits - 1][deleted - 1] >= reach[edits - 1][deleted]);
  const startOf = (edits, deleted) =>
    (edits === 0 ? 0 : isDeletion(edits, deleted) ? reach[edits - 1][deleted - 1] + 1 : reach[edits - 1][deleted]);
  const pathTo = (edits, deleted) => {
    const matches = [];
    for (; edits >= 0; deleted -= Number(isDeletion(edits--, deleted)))
      for (let i = startOf(edits, deleted); i < reach[edits][deleted]; i++) matches[i + edits - 2 * deleted] = i;
    return matches;
  };
  for (let edits = 0; edits <= editsMax; edits++) {
    reach.push(new Int32Array(edits + 1));
    for (let deleted = 0; deleted <= edits; deleted++) {
      const shift = edits - 2 * deleted;
      let i = startOf(edits, deleted);
      while (i < before.length && before[i] === after[i + shift]) i++;
      reach[edits][deleted] = i;
      if (i >= before.length && i + shift >= after.length) return pathTo(edits, deleted);
    }
  }
  return null;
}

/** @param {string[]} before @param {string[]} after @returns {number[]} Like commonLines(), but equal lines are paired in order. */
function equalLines(before, after) {
  const positions = new Map(before.map(line => [line, []]));
  for (let i = before.length - 1; i >= 0; i--) positions.get(before[i]).push(i);
  return after.map(line => positions.get(line)?.pop());
}

/** @param {string[]} before @param {string[]} after @returns {number[]} For each line the one that it is or replaces, or -1. */
function originsOf(before, after) {
  const matches = commonLines(before, after) ?? equalLines(before, after);
  const kept = new Set(matches);
  let next = 0;
  return after.map((_, j) => {
    if (matches[j] !== undefined) next = matches[j];
    else if (kept.has(next)) return -1;
    return next++;
  });
}

/**
 * Returns the edited text with the byte-order mark and the line ends of the original. A line that was kept or changed keeps its
 * own end, and a new line gets that of the line before it.
 * @param {string} original @param {string} edited The changed text of editable(). @returns {string}
 */
export function withLineEnds(original, edited) {
  const ends = original.match(/\r\n?|\n/g) ?? [];
  const lines = edited.split('\n');
  const origins = new Set(ends).size > 1 ? originsOf(editable(original).split('\n'), lines) : [];
  let end = ends[0] ?? '\n';
  const ended = lines.slice(0, -1).map((line, i) => {
    const own = ends[origins[i]] ?? end;
    // CR, an empty line and LF would read as one line end.
    if (!(i > 0 && end === '\r' && line === '' && own === '\n')) end = own;
    return line + end;
  });
  return (original.startsWith(mark) ? mark : '') + ended.join('') + lines.at(-1);
}
