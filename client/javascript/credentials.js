// Passwords and certificates in files. These are replaced while a program runs, so they are read again when they change.

import { kindOf } from './arguments.js';
import { InvalidArgument } from './errors.js';
import { platform, warn } from './platform.js';

// A file system may give the same time to two changes that are this many milliseconds apart.
const timeResolution = 2000;
// It removes a byte-order mark.
const utf8 = new TextDecoder('utf-8', { fatal: true });

/** The password is the first line. White space there is a part of a password; around a secret it is ignored. @param {string} text */
function passwordIn(text) {
  const secret = text.trimStart().split(/[\r\n]/, 1)[0].trimEnd();
  return /^kahuna_[0-9a-f]{64}$/.test(secret) ? secret : /^[^\r\n]+/.exec(text)?.[0];
}

/** Node ignores a certificate whose lines do not end with LF, and reports nothing. @param {string} text */
const certificatesIn = text => /^.*\n-----END CERTIFICATE-----/s.exec(text)?.[0];

/** Names a likely cause of a refused password, or returns "". @param {string} password */
export function adviceOn(password) {
  if (password.endsWith('\n')) return '; the password ends with a line break, so give its file as passwordFile';
  return password === password.trim() ? '' : '; the password begins or ends with white space, which counts as part of it';
}

/** Returns undefined unless the bytes are UTF-8 text. UTF-16 without a mark can be valid UTF-8, but has NULs. @param {Uint8Array} bytes */
function textOf(bytes) {
  try {
    return bytes.includes(0) ? undefined : utf8.decode(bytes);
  } catch {
    return undefined;
  }
}

/** A file may be empty or missing while it is replaced, so its last content stays in use until there is a new one. */
export class CredentialFile {
  #option;
  #path;
  #contentIn;
  #remedy;
  /** @type {string | undefined} */
  #content;
  /** Identifies the state of the file that was read last. It is empty if another state could look the same. */
  #version = '';
  /** Says that the file was not text when it was read last. @type {string | undefined} */
  fault;

  /** @param {string | URL} path */
  static ofPassword(path) {
    return new CredentialFile('passwordFile', path, passwordIn, 'has no password; write it on the first line');
  }

  /** @param {string | URL} path */
  static ofAuthority(path) {
    return new CredentialFile('ca', path, certificatesIn, "has no certificate; give the cluster's ca.crt");
  }

  /** @param {string} option @param {string | URL} path @param {(text: string) => string | undefined} contentIn @param {string} remedy */
  constructor(option, path, contentIn, remedy) {
    if (typeof path !== 'string' && !(path instanceof URL)) throw new InvalidArgument(`${option} is of type ${kindOf(path)}; give a path`);
    this.#option = option;
    this.#path = path;
    this.#contentIn = contentIn;
    this.#remedy = remedy;
  }

  read() {
    const { files } = platform;
    if (!files) throw new InvalidArgument(`a browser cannot read files; leave ${this.#option} out`);
    let why = `${this.#path} ${this.#remedy}`;
    try {
      const [now, { ino, size, ctimeMs }] = [Date.now(), files.statSync(this.#path)];
      const version = `${ino} ${size} ${ctimeMs}`;
      if (version === this.#version && this.#content !== undefined) return this.#content;
      const bytes = files.readFileSync(this.#path);
      this.#version = now - ctimeMs > timeResolution ? version : '';
      this.#take(textOf(bytes));
      why = this.fault ?? why;
    } catch (error) {
      why = `${/** @type {Error} */ (error).message}; check that the file exists, and that you may read it`;
    }
    if (this.#content === undefined) throw new InvalidArgument(`${this.#option}: ${why}`);
    return this.#content;
  }

  /** @param {string | undefined} text */
  #take(text) {
    const fault = text === undefined ? `${this.#path} is not UTF-8 text; save it as UTF-8` : undefined;
    if (text !== undefined) this.#content = this.#contentIn(text) ?? this.#content;
    else if (this.#content !== undefined && !this.fault)
      warn('CredentialWarning', `the changed ${this.#option} cannot be used, so the old one stays: ${fault}`);
    this.fault = fault;
  }
}
