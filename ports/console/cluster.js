// The overview of the cluster.

import { chartsView } from './charts.js';
import { contact } from './contact.js';
import { health, isOpen } from './health.js';
import { historyView } from './history_rules.js';
import { loaded } from './load.js';
import { membersView } from './members.js';
import { partitionsView } from './partitions.js';
import { allowChanges } from './parts.js';
import { Question } from './question.js';
import { tell } from './server.js';
import { linesView, summaryView } from './summary.js';

/** @param {object} own @param {object} status @returns {object[]} */
function overview(own, status) {
  const isStale = Boolean(contact.silence || health.load.error);
  return [
    summaryView(status, isStale ? health.load.readAt : null, isOpen()),
    chartsView(status.activity),
    own.question.view(),
    membersView(status, own, isStale),
    partitionsView(status.cluster, own),
    historyView(status),
    linesView(status),
  ];
}

export const Cluster = {
  oninit({ state: own }) {
    Object.assign(own, { question: new Question(), name: '', address: '' });
    tell(['cluster']);
    health.wantsActivity = true;
    health.look();
  },

  onremove() {
    health.wantsActivity = false;
  },

  view({ state: own }) {
    return [
      m('.row.between', [m('h1', 'Cluster'), allowChanges()]),
      loaded(health.load, status => overview(own, status)),
    ];
  },
};
