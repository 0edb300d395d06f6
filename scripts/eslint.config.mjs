// The rules for all JavaScript in the repository. scripts/lint copies this file next to eslint's packages, and runs eslint from
// the top of the tree.

import js from '@eslint/js';
import globals from 'globals';

export default [
  { ignores: ['build/'] },
  js.configs.recommended,
  {
    linterOptions: { reportUnusedDisableDirectives: 'error' },
  },
  {
    files: ['**/*.mjs'],
    languageOptions: { globals: globals.nodeBuiltin },
  },
  {
    files: ['**/*.cjs'],
    languageOptions: { globals: globals.node },
  },
  {
    files: ['client/javascript/*.js'],
    languageOptions: { globals: globals['shared-node-browser'] },
  },
  {
    files: ['client/javascript/platform.js', 'client/javascript/node_transport.js'],
    languageOptions: { globals: globals.nodeBuiltin },
  },
  {
    // The page loads Mithril, jsdiff and Chart.js as plain scripts.
    files: ['ports/console/*.js'],
    languageOptions: { globals: { ...globals.browser, m: 'readonly', Diff: 'readonly', Chart: 'readonly' } },
  },
  {
    files: ['site/*.js'],
    languageOptions: { sourceType: 'script', globals: globals.browser },
  },
  {
    // These tests pass functions to the browser.
    files: ['tests/clients/console/**/*.mjs'],
    languageOptions: { globals: globals.browser },
  },
];
