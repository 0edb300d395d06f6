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
    Object.assign(own, { question: new Question(() => own.lists.run()), line: '', password: '', secret: '', error: '', isRunning: false });
    tell(['user list']);
    own.lists = load(async () => {
      const [{ users }, { roles }] = await Promise.all([read(['user list']), read(['role list'])]);
      return { users, roles };
    });
  },

  /** @param {object} own @returns {Promise<void>} */
  async enter(own) {
    const line = own.line.trim();
    Object.assign(own, { isRunning: true, error: '' });
    try {
      // Only a command that is sent as words can have a password. Names of users contain no blanks.
      const words = () => line.split(/\s+/).map(word => word.replace(/^(["'`])(.*)\1$/, '$2'));
      const { secret = own.secret } = await (takesPassword.test(line) ? run(words(), { password: own.password }) : run(line));
      Object.assign(own, { secret, line: '', password: '' });
    } catch (error) {
      own.error = explain(error);
    }
    own.isRunning = false;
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
      own.secret && m('.sheet', ['The secret, which cannot be shown again: ', m('code', own.secret)]),
      loaded(own.lists, ({ users, roles }) => [
        m('h2', 'Users'),
        m('.sheet', table(['user', 'logs in by', 'roles', 'may', ''], users.map(item => this.userRow(own, item)))),
        m('h2', 'Roles'),
        m('.sheet', table(['role', 'may'], roles.map(roleRow))),
      ]),
      problem(own.error),
      state.mayChange && m('form.sheet', submits(() => own.isRunning || this.enter(own)), [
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
