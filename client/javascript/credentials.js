// Passwords and certificates in files. These are replaced while a program runs, so they are read again when they change.

/** @import { Platform } from './platform.js' */

import { kindOf } from './arguments.js';
import { InvalidArgument } from './errors.js';

// A file system may give the same time to two changes that are this many milliseconds apart.
const timeResolution = 2000;

/** @param {Uint8Array} bytes */
function encodingOf([first, second]) {
  if (first === 0xff && second === 0xfe) return 'utf-16le';
  return first === 0xfe && second === 0xff ? 'utf-16be' : 'utf-8';
}

/** A file may be empty or missing while it is replaced, so its last content stays in use until there is a new one. */
export class CredentialFile {
  #option;
  #path;
  #pattern;
  #remedy;
  /** @type {string | undefined} */
  #content;
  /** Identifies the state of the file that was read last. It is empty if another state could look the same. */
  #version = '';

  /** The password is the first line, as for kahuna-cli. @param {string | URL} path */
  static ofPassword(path) {
    return new CredentialFile('passwordFile', path, /^[^\r\n]+/, 'has no password; write it on the first line');
  }

  /** @param {string | URL} path */
  static ofAuthority(path) {
    return new CredentialFile('ca', path, /^.*-----END CERTIFICATE-----/s, "has no certificate; give the cluster's ca.crt");
  }

  /** @param {string} option @param {string | URL} path @param {RegExp} pattern Matches the content. @param {string} remedy */
  constructor(option, path, pattern, remedy) {
    if (typeof path !== 'string' && !(path instanceof URL)) throw new InvalidArgument(`${option} is of type ${kindOf(path)}; give a path`);
    this.#option = option;
    this.#path = path;
    this.#pattern = pattern;
    this.#remedy = remedy;
  }

  /** @param {Platform} platform */
  read({ files }) {
    if (!files) throw new InvalidArgument(`a browser cannot read files; leave ${this.#option} out`);
    let why = `${this.#path} ${this.#remedy}`;
    try {
      const [now, { ino, size, ctimeMs }] = [Date.now(), files.statSync(this.#path)];
      const version = `${ino} ${size} ${ctimeMs}`;
      if (version === this.#version && this.#content !== undefined) return this.#content;
      const bytes = files.readFileSync(this.#path);
      this.#version = now - ctimeMs > timeResolution ? version : '';
      this.#content = this.#pattern.exec(new TextDecoder(encodingOf(bytes)).decode(bytes))?.[0] ?? this.#content;
    } catch (error) {
      why = `${/** @type {Error} */ (error).message}; check that the file exists, and that you may read it`;
    }
    if (this.#content === undefined) throw new InvalidArgument(`${this.#option}: ${why}`);
    return this.#content;
  }
}
