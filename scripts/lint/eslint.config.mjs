// scripts/lint.sh copies this file beside the linters.
import { createRequire } from 'node:module';

const js = createRequire(import.meta.url)('@eslint/js');

// The check of types finds undefined names.
export default [js.configs.recommended, { rules: { 'no-undef': 'off' } }];
