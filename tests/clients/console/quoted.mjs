// The function that quotes a word for a shell. Its module needs a browser, so its statement is evaluated by itself.

import { readFileSync } from 'node:fs';

const module = readFileSync(new URL('../../../ports/console/server.js', import.meta.url), 'utf8');
export const quoted = new Function(`return ${module.match(/^export const quoted = (.*?);$/ms)[1]}`)();
