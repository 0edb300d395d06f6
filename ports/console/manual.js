// Links to the manual, which the node serves if it is installed.

let isInstalled = false;

/** Asks the node once. A proxy may answer any path with a page of its own, so the node's policy header must be there. */
export async function findManual() {
  const response = await fetch('manual/', { method: 'HEAD', redirect: 'manual' }).catch(() => null);
  isInstalled = Boolean(response?.ok && response.headers.has('Content-Security-Policy'));
  m.redraw();
}

/** @param {string} href @param {string} text @returns {object} */
const inNewTab = (href, text) => m('a', { href, target: '_blank', rel: 'noopener' }, text);

/** @returns {object} */
export const manualLink = () => (isInstalled ? inNewTab('manual/', 'Manual') : m('.absent', ['Manual: ', m('code', 'docs/README.md')]));

/** @param {string} page A path below docs/, with an anchor. @returns {object} A link to the page, or else its name. */
export const pageLink = page => (isInstalled ? inNewTab(`manual/${page.replace('.md', '.html')}`, 'Read more in the manual')
  : m('span.faint', ['See ', m('code', `docs/${page}`), '.']));
