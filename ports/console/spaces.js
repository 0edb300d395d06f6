// The three spaces of keys: persistent ones, ephemeral ones, and those of etcd's clients.

const spaces = [['', 'Persistent keys', ''], ['ephemeral', 'Ephemeral keys', 'e'], ['etcd', "Keys of etcd's clients", 'etcd ']];

/** The parameter that selects a space in requests to a key. */
export const inSpace = space => (space ? { [space]: true } : {});

/** The name of a command in a space: `eget`, `etcd get`. */
export const commandIn = (space, name) => spaces.find(([id]) => id === (space ?? ''))[2] + name;

export const choice = (space, choose) =>
  m('select', { 'aria-label': 'which keys', value: space ?? '', onchange: event => choose(event.target.value || undefined) },
    spaces.map(([id, name]) => m('option', { value: id }, name)));

/** @param {string | undefined} space @returns {string} What a key of that space can end with. */
export const ownerIn = space => (space === 'etcd' ? 'lease' : 'session');

/** @param {string | undefined} space @returns {boolean} */
export const isSpace = space => spaces.some(([id]) => id === (space ?? ''));
