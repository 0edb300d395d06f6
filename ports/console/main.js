// The console: its views, each with its own address.

import { Access } from './access.js';
import { Cluster } from './cluster.js';
import { contact, repeat, silenceNotice } from './contact.js';
import { editor } from './editor.js';
import { health } from './health.js';
import { Key } from './key.js';
import { Keys } from './keys.js';
import { Live } from './live.js';
import { Locks } from './locks.js';
import { findManual, manualLink } from './manual.js';
import { CommandLine, bound, focus, link, problem, submits } from './parts.js';
import { Script } from './script.js';
import { isLoggedIn, login, logout, state } from './server.js';
import { Sessions } from './sessions.js';
import { Shell } from './shell.js';
import { isSpace } from './spaces.js';
import { Top } from './top.js';

const views = [
  ['/cluster', 'Cluster', Cluster],
  ['/top', 'Top', Top],
  ['/keys', 'Keys', Keys],
  ['/live', 'Live', Live],
  ['/locks', 'Locks', Locks],
  ['/sessions', 'Sessions', Sessions],
  ['/access', 'Access', Access],
  ['/shell', 'Shell', Shell],
  ['/script', 'Script', Script],
];

const Login = {
  oninit({ state: own }) {
    Object.assign(own, { user: '', password: '' });
  },

  view({ state: own }) {
    const enter = async () => {
      own.isRunning = true;
      try {
        await login(own.user, own.password);
        own.error = '';
        health.look();
        contact.probe();
      } catch (error) {
        own.error = error.message;
      }
      own.isRunning = false;
      m.redraw();
    };
    return m('form.sheet.login', submits(enter), [
      m('h1', 'Kahuna'),
      problem(own.error || state.whyLogin),
      m('label', ['User', m('input', { autocomplete: 'username', required: true, ...bound(own, 'user'), oncreate: focus })]),
      m('label', ['Password',
        m('input', { type: 'password', autocomplete: 'current-password', required: true, ...bound(own, 'password') })]),
      m('button.main', { disabled: own.isRunning }, 'Log in'),
      m('p.faint', ['An administrator sets passwords with ', m('code', 'kahuna-cli user password NAME'), '.']),
    ]);
  },
};

const current = () => (m.route.get() ?? '').split('?')[0];

const Page = {
  view({ children }) {
    document.title = health.title();
    if (state.needsLogin) return m(Login);
    const at = current() === '/key' ? '/keys' : current();
    const node = health.load.data?.node_id;
    return m('.page', [
      m('nav', { 'aria-label': 'views' }, [
        m('.name', [m('img', { src: 'icon.svg', alt: '' }), m('span', 'Kahuna')]),
        views.map(([path, name]) => link(path, name, path === at ? { 'aria-current': 'page' } : {})),
        manualLink(),
        m('.who', isLoggedIn() ? m('button.link', { onclick: () => editor.leave() && logout() }, 'Log out') : node && `node ${node}`),
      ]),
      m('main', [silenceNotice(node), m('div', { class: contact.silence ? 'stale' : '' }, children), m(CommandLine)]),
    ]);
  },
};

/** @param {object} given @returns {Record<string, string>} The parameters of views. The router turns "true" into a boolean. */
function parametersOf(given) {
  const names = ['name', 'prefix', 'contains', ...(isSpace(given.space) ? ['space'] : [])];
  return Object.fromEntries(names.filter(name => (given[name] ?? '') !== '').map(name => [name, String(given[name])]));
}

/** @param {Event} event */
function ignore(event) {
  event.preventDefault();
  event.stopPropagation();
}

// The same view stays while its address changes.
const inPage = View => ({
  onmatch(_, path) {
    if (path === m.route.get() || editor.leave()) return undefined;
    // The address has changed already. The router keeps the present view while this promise is pending.
    history.pushState(null, '', `#${m.route.get()}`);
    return new Promise(() => {});
  },
  render: ({ attrs }) => m(Page, m(View, parametersOf(attrs))),
});

// A quick action has ended before the second click of a double click, or before a held key repeats, and would run again.
addEventListener('click', event => event.detail > 1 && event.target.closest('button') && ignore(event), { capture: true });
addEventListener('keydown', event => {
  const isLineBreak = event.target instanceof HTMLTextAreaElement && !event.ctrlKey && !event.metaKey;
  if (event.repeat && event.key === 'Enter' && !isLineBreak) ignore(event);
}, { capture: true });

m.route.prefix('#');
m.route(document.body, '/cluster', Object.fromEntries([...views.map(([path, , View]) => [path, inPage(View)]), ['/key', inPage(Key)]]));
findManual();
repeat(() => contact.probe());
repeat(() => health.look());
