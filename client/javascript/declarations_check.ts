// Fails to compile if kahuna.d.ts and the sources disagree. Nothing runs this file.
//
// Options need no comparison: the sources take their types from kahuna.d.ts, and refuseUnknown() rejects a declared option that a
// method does not take. The client's tests compare the names that kahuna.js exports.

import type * as Declared from './kahuna.js';
import type * as Answers from './answers.js';
import type * as Clients from './client.js';
import type { Election } from './election.js';
import type * as Errors from './errors.js';
import type { Kept } from './kept.js';
import type { Held } from './locks.js';
import type { Mirror } from './mirror.js';
import type { op } from './operations.js';
import type { Session } from './sessions.js';
import type { Transaction } from './transaction.js';
import type { Watch } from './watch.js';

/** Methods are compared leniently, and functions strictly. */
type Strict<Member> = Member extends (...given: infer Given) => infer Result ? (...given: Given) => Result : Member;

/** The names of the members that only one side has, or whose declaration the source does not fulfil. */
type Differences<Source, Declaration> =
  | Exclude<keyof Source, keyof Declaration>
  | { [Name in keyof Declaration]-?: Name extends keyof Source
      ? [Strict<Source[Name]>] extends [Strict<Declaration[Name]>] ? never : Name
      : Name }[keyof Declaration];

type None<Names extends never> = Names;

type Exports = typeof Declared;
type ErrorClasses = { [Name in keyof Exports]: Exports[Name] extends typeof Declared.KahunaError ? Name : never }[keyof Exports];
type Functions = 'connect' | 'errorOf' | 'isPassing' | 'unanswered';

export type Checks = [
  None<Differences<Clients.Client, Declared.Client>>,
  None<Differences<Transaction, Declared.Transaction>>,
  None<Differences<typeof op, typeof Declared.op>>,
  None<Differences<Answers.Entry, Declared.Entry>>,
  None<Differences<Answers.Change, Declared.Change>>,
  None<Differences<Watch<Declared.Change>, Declared.Watch>>,
  None<Differences<Mirror, Declared.Mirror>>,
  None<Differences<Election, Declared.Election>>,
  None<Differences<Held, Declared.Held>>,
  None<Differences<Session, Declared.Session>>,
  None<Differences<Kept, Declared.Kept>>,
  None<{ [Name in ErrorClasses]: Differences<InstanceType<(typeof Errors)[Name]>, InstanceType<Exports[Name]>> }[ErrorClasses]>,
  None<Differences<Pick<typeof Clients & typeof Errors, Functions>, Pick<Exports, Functions>>>,
];
