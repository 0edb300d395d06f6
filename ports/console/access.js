// Users, roles and their rights.

import { openWarning } from './health.js';
import { load, loaded } from './load.js';
import { allowChanges, bound, problem, submits, table } from './parts.js';
import { Question } from './question.js';
import { explain, read, run, state, tell } from './server.js';

const rightsOf = ({ rights = [] }) => rights.map(({ right, on, name, role }) =>
  m('div', [`${right}${on === 'everything' ? '' : ` on ${on} ${name}`}`, role && m('span.faint', ` by ${role}`)]));

const takesPassword = /^user\s+(add\s+\S+\s+with\s+password|password\s+\S+)$/i;

export const Access = {
  oninit({ state: own }) {
    Object.assign(own, {
      question: new Question(() => own.lists.run()), line: '', password: '',
      secrets: [], errors: [], unanswered: 0, last: Promise.resolve(),
    });
    tell(['user list']);
    own.lists = load(async () => {
      const [{ users }, { roles }] = await Promise.all([read(['user list']), read(['role list'])]);
      return { users, roles };
    });
  },

  /** Runs the typed command after those that were entered before it. @param {object} own */
  enter(own) {
    const [line, password] = [own.line.trim(), own.password];
    if (own.unanswered++ === 0) own.errors = [];
    Object.assign(own, { line: '', password: '', last: own.last.then(() => this.send(own, line, password)) });
  },

  /** @param {object} own @param {string} line @param {string} password @returns {Promise<void>} */
  async send(own, line, password) {
    try {
      // Only a command that is sent as words can have a password. Names of users contain no blanks.
      const words = () => line.split(/\s+/).map(word => word.replace(/^(["'`])(.*)\1$/, '$2'));
      const { secret } = await (takesPassword.test(line) ? run(words(), { password }) : run(line));
      if (secret) own.secrets.push({ line, secret });
    } catch (error) {
      own.errors.push({ line, text: explain(error) });
      if (own.line === '' && own.unanswered === 1) Object.assign(own, { line, password });
    }
    own.unanswered--;
    own.lists.run();
    m.redraw();
  },

  /** @param {object} own @param {object} item @returns {object} */
  userRow(own, item) {
    const { user, disabled, login, roles = [] } = item;
    const asks = (text, verb, options) => ({ onclick: () => own.question.ask(text, () => run([`user ${verb}`, user]), options) });
    return m('tr', { key: user }, [
      m('td', [user, disabled && m('span.bad', ' disabled')]),
      m('td', login),
      m('td', roles.join(', ')),
      m('td.name', rightsOf(item)),
      m('td', m('.row', state.mayChange && user !== 'admin' && [
        disabled ? m('button', asks(`${user} may log in again.`, 'enable'), 'Enable')
          : m('button', asks(`${user} is disabled and logged out.`, 'disable'), 'Disable'),
        m('button.danger', asks(`${user} will be removed.`, 'remove', { typed: user, button: 'Remove' }), 'Remove'),
      ])),
    ]);
  },

  view({ state: own }) {
    const roleRow = item => m('tr', { key: item.role }, [m('td', item.role), m('td.name', rightsOf(item))]);
    return [
      m('.row.between', [m('h1', 'Access'), allowChanges()]),
      openWarning(),
      own.question.view(),
      own.secrets.map(({ line, secret }) =>
        m('.sheet', [m('p.mono.faint', line), 'The secret, which cannot be shown again: ', m('code', secret)])),
      loaded(own.lists, ({ users, roles }) => [
        m('h2', 'Users'),
        m('.sheet', table(['user', 'logs in by', 'roles', 'may', ''], users.map(item => this.userRow(own, item)))),
        m('h2', 'Roles'),
        m('.sheet', table(['role', 'may'], roles.map(roleRow))),
      ]),
      own.errors.map(({ line, text }) => problem([m('p.mono', line), text])),
      own.unanswered > 0 && m('p.faint', own.unanswered === 1 ? 'Running …' : `Running ${own.unanswered} commands in turn …`),
      state.mayChange && m('form.sheet', submits(() => this.enter(own)), [
        m('p', ['Add and grant with commands of the shell: ', m('code', 'user add ann with password'), ', ', m('code', 'role add web'),
          ', ', m('code', 'grant read, write on prefix services/ to web'), ', ', m('code', 'grant role web to ann')]),
        m('.row', [
          m('input.wide.mono', {
            required: true, placeholder: 'user add ann with password', 'aria-label': 'command', ...bound(own, 'line'),
          }),
          takesPassword.test(own.line.trim()) && m('input', {
            type: 'password', autocomplete: 'new-password', placeholder: 'new password', 'aria-label': 'new password', required: true,
            ...bound(own, 'password'),
          }),
          m('button.main', 'Do it'),
        ]),
      ]),
    ];
  },
};
