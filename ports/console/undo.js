// Restores a key, a bucket or all keys below a prefix as they were at an earlier moment. Shows the differences first, and
// writes only these.

import { bytesOf, fieldOf } from './bytes.js';
import { linkToKey, preview, problem, shortened, submits, table, timeLeft } from './parts.js';
import { explain, read, run, state, tell } from './server.js';
import { commandIn } from './spaces.js';

const shownMax = 500;
const patience = 60_000;

const signs = { add: ['+', 'good'], replace: ['~', 'warn'], delete: ['−', 'bad'] };
const verbs = { add: 'will be restored', replace: 'will be changed back', delete: 'will be deleted' };

/** "2 will be restored, 1 will be deleted" */
const summary = items => Object.entries(verbs).map(([change, verb]) => [items.filter(item => item.change === change).length, verb])
  .filter(([count]) => count).map(([count, verb]) => `${count} ${verb}`).join(', ');

const valueView = one => {
  if (!one) return m('span.faint', 'absent');
  return [preview(fieldOf(one, 'value')), one.expires && m('span.faint', ` expires ${timeLeft(one.expires)}`)];
};

/**
 * `space`: of the keys. `ranges`: {text: [command, name]} to choose from. `settled` is called after keys may have been written.
 * With the moment `deletedAfter`, it begins by showing the keys that have been deleted since, and leaves all others alone.
 */
export const Undo = {
  oninit({ state: own, attrs }) {
    Object.assign(own, { range: Object.keys(attrs.ranges)[0], plan: null, begun: null, error: '', isRunning: false });
    own.moment = attrs.deletedAfter ?? '10m';
    if (attrs.deletedAfter) this.ask(own, attrs, own.moment);
  },

  /** Compares the keys with those of a moment. With `shown`, the moment of an earlier comparison, it writes the differences. */
  async ask(own, attrs, moment, shown) {
    const [verb, name] = attrs.ranges[own.range];
    const command = [commandIn(attrs.space, verb), bytesOf(name), 'as', 'of', moment, ...(moment === attrs.deletedAfter ? ['nx'] : [])];
    Object.assign(own, { isRunning: true, error: '' });
    try {
      if (!shown) {
        tell([...command, 'preview']);
        own.begun = null;
      }
      own.plan = await (shown ? run([...command, 'shown', shown, 'yes'], { timeout: patience }) : read(command, { timeout: patience }));
      // The keys that were written before a conflict stopped the rest, and the moment before the first of them.
      const { written_before: count, written_after: after } = own.plan;
      if (count) own.begun = { count: count + (own.begun?.count ?? 0), after: own.begun?.after ?? after };
    } catch (error) {
      Object.assign(own, { plan: null, error: explain(error) });
    }
    if (shown) attrs.settled();
    own.isRunning = false;
    m.redraw();
  },

  differences(own, attrs) {
    const { plan } = own;
    const sessions = plan.sessions > 0 && m('p.faint', `${plan.sessions} keys of sessions are not changed.`);
    const count = (own.begun?.count ?? 0) + (plan.status === 'written' ? plan.count : 0);
    const revert = () => this.ask(own, attrs, own.begun?.after ?? plan.as_of);
    const written = count > 0 && m('.row', [`${count} ${count === 1 ? 'key is' : 'keys are'} as they were then.`,
      m('button', { type: 'button', disabled: own.isRunning, onclick: revert }, 'Revert this …')]);
    if (plan.status === 'written') return written;
    if (plan.status === 'equal') return [written, sessions, m('p', `There is nothing ${sessions || written ? 'else ' : ''}to bring back.`)];
    return [
      written,
      plan.status === 'changed' && m('p.warn',
        `Some keys were changed meanwhile, and ${written ? 'the rest was not' : 'nothing was'} written. These are the differences now:`),
      table(['', 'key', 'now', 'then'], plan.items.slice(0, shownMax).map(item => m('tr', { key: item.key ?? item.key_base64 }, [
        m('td.mono', { title: verbs[item.change], class: signs[item.change][1] }, signs[item.change][0]),
        m('td.name', linkToKey(fieldOf(item, 'key'), attrs.space)),
        m('td.cut.mono', valueView(item.now)),
        m('td.cut.mono', valueView(item.change === 'delete' ? null : item)),
      ]))),
      plan.count > shownMax && m('p.faint', `and ${plan.count - shownMax} more`),
      sessions,
      m('.row', [
        m('button.main', {
          type: 'button', disabled: own.isRunning || !state.mayChange, onclick: () => this.ask(own, attrs, plan.to, plan.as_of),
        }, plan.count === 1 ? 'Write this change' : `Write these ${plan.count} changes`),
        `${plan.compared} keys compared: ${summary(plan.items)}`,
      ]),
    ];
  },

  view({ state: own, attrs }) {
    const ranges = Object.keys(attrs.ranges);
    const change = (name, value) => Object.assign(own, { [name]: value, plan: null });
    return m('form.sheet', submits(() => this.ask(own, attrs, own.moment.trim())), [
      m('.row', [
        ranges.length === 1 ? shortened(ranges[0])
          : m('select', {
            'aria-label': 'what to restore', value: own.range, disabled: own.isRunning,
            onchange: event => change('range', event.target.value),
          }, ranges.map(text => m('option', { value: text }, shortened(text)))),
        m('label', ['as of ', m('input', {
          value: own.moment, required: true, readonly: own.isRunning, 'aria-label': 'moment',
          oninput: event => change('moment', event.target.value),
        })]),
        m('button', { disabled: own.isRunning }, own.isRunning ? 'Comparing …' : 'Show differences'),
        m('button', { type: 'button', onclick: attrs.close }, 'Close'),
      ]),
      m('p.faint', 'A time ago, such as 10m or 2h, or a date such as 2026-12-22T02:43:00Z.'),
      problem(own.error),
      own.plan && this.differences(own, attrs),
    ]);
  },
};
