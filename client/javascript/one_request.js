// Transactions that take one request: a list of operations, or a script.

/** @import { Answer } from './answers.js' */
/** @import { Core } from './core.js' */
/** @import * as Api from './kahuna.js' */

import { bytesIn, fieldOf, numberOf, textIn, toBytes } from './answers.js';
import { checkExact, checkText, isPlainObject, kindOf, refuseUnknown } from './arguments.js';
import { ConditionFailed, InvalidArgument, RolledBack, ScriptThrown, resultOmitted } from './errors.js';
import { sendOperations, untilNotAborted } from './keys.js';
import { Operation } from './operations.js';

/** @type {Record<string, boolean | undefined>} */
const isWriteDone = { set: true, deleted: true, extended: true, 'not set': false };
const stringOrNumber = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;
const decoder = new TextDecoder();

/** @param {Core} core @param {readonly unknown[]} operations @param {Api.RequestOptions} options @returns {Promise<unknown[]>} */
export async function runAndCommit(core, operations, { timeout = core.timeout, signal, ...others }, isRead = false) {
  refuseUnknown(others);
  // A copy, because the program may change its array while the call is queued.
  const given = Array.isArray(operations) ? [...operations] : [null];
  if (!given.every(one => one instanceof Operation))
    throw new InvalidArgument('runAndCommit takes an array of operations; make each with op, as in op.set(key, value)');
  if (given.length === 0) return [];
  const isEphemeral = given.some(({ fields }) => fields.ephemeral && fields.op !== 'get' && fields.op !== 'exists');
  const effect = isRead ? undefined : isEphemeral ? 'once' : 'write';
  const answer = await sendOperations(core, given.map(one => one.fields), { effect, signal }, timeout);
  const { status, refused, results } = answer;
  if (status === 'not committed') {
    const why = results && given[refused].refusalOf(results[refused]);
    throw new ConditionFailed(why ?? `the condition of operation ${refused} does not hold`, 'no', { ...results?.[refused], refused });
  }
  if (answer.results_omitted) throw resultOmitted('transaction', answer);
  return given.map((one, index) => one.resultOf(results[index]));
}

/**
 * @param {Core} core @param {string} text @param {Api.ScriptParameters | undefined} parameters @param {Api.RequestOptions} options
 * @returns {Promise<any>}
 */
export async function runScript(core, text, parameters, { timeout = core.timeout, signal, ...others }) {
  refuseUnknown(others);
  if (typeof text !== 'string') throw new InvalidArgument(`the script is of type ${kindOf(text)}; give a string`);
  const body = JSON.stringify({ script: checkText('the script', text), ...parameterFields(parameters ?? {}) });
  const expected = ['committed', 'rolled back', 'thrown'];
  const { answer, bytes } = await untilNotAborted(core, { path: '/v1/script', body, expected, effect: 'write', signal }, timeout);
  if (answer.status === 'thrown')
    throw new ScriptThrown(`line ${answer.line}, column ${answer.column}: ${textIn(answer, 'message')}`, 'no', answer);
  const result = isWriteDone[answer.result_status] ?? resultIn(bytes);
  if (answer.status === 'rolled back')
    throw new RolledBack('the script has rolled back, so nothing was written', 'no', { ...answer, result });
  if (answer.result_omitted) throw resultOmitted('script', answer);
  return result;
}

/** @param {Api.ScriptParameters} parameters */
function parameterFields(parameters) {
  if (!isPlainObject(parameters))
    throw new InvalidArgument(`the parameters are of type ${kindOf(parameters)}; give an object, as in { name: value }`);
  /** @type {Record<string, Record<string, string>>} */
  const fields = {};
  for (const [name, value] of Object.entries(parameters))
    for (const [field, text] of Object.entries(fieldOf('parameters', bytesOfParameter(name, value))))
      (fields[field] ??= Object.create(null))[name] = text;
  return fields;
}

/** @param {string} name @param {unknown} value */
function bytesOfParameter(name, value) {
  if (typeof value === 'string') return toBytes(checkText(`the parameter ${name}`, value));
  if (value instanceof ArrayBuffer || ArrayBuffer.isView(value)) return toBytes(value);
  if (typeof value === 'boolean' || typeof value === 'bigint' || Number.isFinite(value))
    return toBytes(String(checkExact(`the parameter ${name}`, value)));
  const what = typeof value === 'number' ? value : `of type ${kindOf(value)}`;
  throw new InvalidArgument(`the parameter ${name} is ${what}; give a string, bytes, a finite number or a boolean`);
}

/** Parses the answer again, since JSON.parse has rounded its large integers. @param {Uint8Array} bytes @returns {Api.ScriptValue} */
function resultIn(bytes) {
  const text = decoder.decode(bytes).replace(stringOrNumber, token => (/^-?\d{16,}$/.test(token) ? `{"digits":"${token}"}` : token));
  return valueOf(JSON.parse(text).result ?? null);
}

/** @param {Answer | Answer[] | string | number | boolean | null} result @returns {Api.ScriptValue} */
function valueOf(result) {
  if (Array.isArray(result)) return result.map(valueOf);
  if (result === null || typeof result !== 'object') return result;
  return result.digits ? numberOf(result.digits) : bytesIn({ value_base64: result.base64 }, 'value');
}
