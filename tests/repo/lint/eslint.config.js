// ESLint's recommended rules and a few more. The page runs in a browser, everything else in Node.js.
'use strict';

const js = require('@eslint/js');
const globals = require('globals');

const PAGE = 'lib/api/page/**';

module.exports = [
  js.configs.recommended,
  {
    linterOptions: { reportUnusedDisableDirectives: 'error' },
    rules: {
      eqeqeq: 'error',
      'no-var': 'error',
      'prefer-const': 'error',
      'no-unused-vars': ['error', { argsIgnorePattern: '^_', ignoreRestSiblings: true }],
    },
  },
  { ignores: [PAGE], languageOptions: { globals: globals.node } },
  { files: ['**/*.js'], ignores: [PAGE], languageOptions: { sourceType: 'commonjs' } },
  { files: [PAGE], languageOptions: { globals: globals.browser } },
];
