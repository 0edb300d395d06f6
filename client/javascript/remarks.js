// Shows what a node has remarked about the misleading forms of a script.

/** @import { Answer } from './answers.js' */

import { textIn } from './answers.js';
import { warn } from './platform.js';

const rememberedMax = 1000;

/** The remarks that were shown, the most recently seen last. @type {Set<string>} */
const shown = new Set();

/** Warns once of each distinct remark, since a program may run its script thousands of times. @param {Answer} answer */
export function showRemarks({ remarks = [] }) {
  for (const remark of remarks) {
    const text = `line ${remark.line}, column ${remark.column}: ${textIn(remark, 'message')}`;
    if (!shown.delete(text)) warn('ScriptWarning', text);
    shown.add(text);
    if (shown.size > rememberedMax) shown.delete(shown.values().next().value ?? text);
  }
}
