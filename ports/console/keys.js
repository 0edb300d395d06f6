// Folders of keys, and lists of them.

import { bytesOf, escaped, fieldOf, textOf } from './bytes.js';
import { withPrefix } from './command_line.js';
import { Deletion } from './deletion.js';
import { KeyCount } from './key_count.js';
import { load, loaded } from './load.js';
import {
  addressOf, allowChanges, bound, foldersOf, linkToKey, moment, nameOf, preview, problem, submits, table, timeLeft, timeOf,
} from './parts.js';
import { Question } from './question.js';
import { partsOf } from './redis.js';
import { ask, explain, state, tell } from './server.js';
import { choice, commandIn, inSpace, ownerIn } from './spaces.js';
import { Undo } from './undo.js';

const pageSize = 1000;
let lists = 0;

/**
 * Reads the page that follows a list, and returns the longer list. Its `id` tells it from other readings of the same keys.
 * @param {{prefix?: string, contains?: string, space?: string}} attrs @param {{id: number, items: object[]}} [list]
 * @returns {Promise<{id: number, items: object[], more?: boolean}>}
 */
async function nextPage({ prefix, contains, space }, { id, items } = { id: ++lists, items: [] }) {
  const query = { limit: pageSize, prefix, contains, folders: !contains, colons: !contains, after: items.at(-1)?.name, ...inSpace(space) };
  const answer = await ask('v1/keys', { query });
  const added = answer.items.map(item => {
    const folder = fieldOf(item, 'folder');
    const name = folder ?? fieldOf(item, 'key');
    return { ...item, name, id: `${id} ${name.toHex()}`, isFolder: folder !== null, value: preview(fieldOf(item, 'value')) };
  });
  return { id, items: [...items, ...added], more: answer.more };
}

export const Keys = {
  oninit({ state: own, attrs }) {
    this.open(own, attrs);
  },

  onbeforeupdate({ state: own, attrs }, old) {
    if (['prefix', 'contains', 'space'].some(name => attrs[name] !== old.attrs[name])) this.open(own, attrs);
  },

  open(own, attrs) {
    const list = load(() => nextPage(attrs));
    const refresh = () => list.run(() => nextPage(attrs));
    const contains = attrs.contains ?? '';
    Object.assign(own, { list, refresh, question: new Question(refresh), contains, name: '', error: '', undo: null, deletion: null });
    // No command searches in names.
    tell(contains ? null : withPrefix(commandIn(attrs.space, 'keys'), attrs.prefix));
  },

  go(attrs, change) {
    m.route.set(addressOf('/keys', { ...attrs, ...change }));
  },

  find(own, attrs) {
    if (own.contains === (attrs.contains ?? '')) own.refresh();
    else this.go(attrs, { contains: own.contains });
  },

  async deleteAll(own, { prefix, space }) {
    const { question } = own;
    Object.assign(own, { isCounting: true, error: '' });
    try {
      const deletion = new Deletion(prefix, space);
      await deletion.findKeys();
      // The user may have opened another folder meanwhile.
      if (own.question === question) own.deletion = deletion;
      const count = deletion.names.length;
      question.ask(`${count} keys begin with ${prefix}. They will be deleted, but no key that is created from now on.`,
        () => deletion.run(), { typed: count, button: 'Delete' });
    } catch (error) {
      own.error = explain(error);
    }
    own.isCounting = false;
    m.redraw();
  },

  /** @param {object} own @returns {object | false} */
  deletedView(own) {
    const { count = null, before } = own.deletion ?? {};
    return count !== null && m('.row', { role: 'status' }, [
      `${count} ${count === 1 ? 'key was' : 'keys were'} deleted.`,
      count > 0 && before && m('button', { onclick: () => { own.undo = { deletedAfter: before }; } }, 'Restore them …'),
    ]);
  },

  /** @param {object} attrs @param {object} item @returns {object} */
  row(attrs, item) {
    if (!item.isFolder) {
      return m('tr', { key: item.id }, [
        m('td.name', linkToKey(item.name, attrs.space, partsOf(attrs.prefix ?? '').slice(0, -1).join(''))),
        m('td.cut.mono', item.value),
        m('td', item.revision),
        m('td', moment(timeOf(item.modified))),
        m('td.whole', [item.expires && timeLeft(item.expires), item.session && m('div', `with its ${ownerIn(attrs.space)}`)]),
      ]);
    }
    const prefix = textOf(item.name);
    return m('tr', { key: item.id }, [
      m('td.name', prefix === null ? nameOf(escaped(item.name))
        : m('button.link', { onclick: () => this.go(attrs, { prefix }) }, nameOf(prefix.slice(attrs.prefix?.length)))),
      m('td[colspan=4]', m(KeyCount, { prefix: item.name, space: attrs.space })),
    ]);
  },

  /** @param {object} own @param {object} attrs @param {object} list @returns {object} */
  listView(own, attrs, list) {
    const { prefix = '', contains, space } = attrs;
    return m('.sheet', [
      table(['name', 'value', 'revision', 'set', 'expires'], list.items.map(item => this.row(attrs, item)), 'No keys here.'),
      list.more && m('.row', [
        m('button', { onclick: () => own.list.isLoading || own.list.runOnce(() => nextPage(attrs, list)) }, `Show ${pageSize} more`),
        !contains && m('span.faint', ['In all: ', [m(KeyCount, { key: list.id, prefix: bytesOf(prefix), space })]]),
      ]),
    ]);
  },

  view({ state: own, attrs }) {
    const { prefix = '', space } = attrs;
    return [
      m('.row.between', [
        m('h1', [foldersOf(prefix, space), nameOf(partsOf(prefix).at(-1))]),
        m('.row', [choice(space, chosen => this.go(attrs, { space: chosen, prefix: '' })), allowChanges()]),
      ]),
      m('form.row', submits(() => this.find(own, attrs)), [
        m('input.wide', { type: 'search', placeholder: 'names that contain …', 'aria-label': 'text in names', ...bound(own, 'contains') }),
        m('button', 'Find'),
      ]),
      state.mayChange && m('form.row', submits(() => m.route.set(addressOf('/key', { name: prefix + own.name, space }))), [
        m('span.mono', nameOf(prefix)),
        m('input.wide', { placeholder: 'a new key', required: true, 'aria-label': 'name of a new key', ...bound(own, 'name') }),
        m('button', 'Create'),
        // During a search, the list shows only some of the keys that would be deleted.
        prefix && !attrs.contains && m('button.danger', { type: 'button', onclick: () => own.isCounting || this.deleteAll(own, attrs) },
          own.isCounting ? 'Counting …' : 'Delete all below …'),
        space !== 'ephemeral' && m('button', { type: 'button', onclick: () => { own.undo = own.undo ? null : {}; } }, 'Bring back …'),
      ]),
      own.undo && [m(Undo, {
        key: own.undo.deletedAfter ?? '',
        ...own.undo,
        space,
        ranges: prefix.endsWith('/')
          ? { [`all keys below ${prefix}`]: ['undo by prefix', prefix], [`the keys directly in ${prefix}`]: ['undo by bucket', prefix] }
          : { [prefix ? `all keys that begin with ${prefix}` : 'all keys']: ['undo by prefix', prefix] },
        settled: own.refresh,
        close: () => { own.undo = null; },
      })],
      own.question.view(),
      this.deletedView(own),
      problem(own.error),
      loaded(own.list, list => this.listView(own, attrs, list)),
    ];
  },
};
