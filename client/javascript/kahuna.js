// The client for Kahuna, for node and browsers.
//
//   import { connect } from 'kahuna';
//   const db = connect('http://127.0.0.1:4871');
//   await db.set('config/limit', '10');

export { Change, Entry } from './answers.js';
export { Client, connect } from './client.js';
export { Election } from './election.js';
export {
  Aborted, Busy, ConditionFailed, DataCorrupted, HistoryCollected, InvalidArgument, InvalidScript, KahunaError, Lost, Overloaded,
  PermissionDenied, ReadOnly, RequestTimeout, ResultOmitted, RolledBack, ScriptError, ScriptFailed, ScriptThrown, Unauthenticated,
  Unavailable, errorOf, isPassing, unanswered,
} from './errors.js';
export { Kept } from './kept.js';
export { Held } from './locks.js';
export { Mirror } from './mirror.js';
export { op } from './operations.js';
export { Session } from './sessions.js';
export { Transaction } from './transaction.js';
