import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { ENGINE_FILES_WITH_PROTOCOLS } from '#scripts/lint/ledger-imports.ts';

const ROOT = join(import.meta.dirname, '../..');
const LEDGER_IMPORT = /from '(#protocols|\.\.)\/(canton|lightning|multichain)\//;

test('at most 19 files of the engine may import one ledger’s protocol', () => {
  expect(ENGINE_FILES_WITH_PROTOCOLS.slice(19)).toEqual([]);
});

test('a file that no longer imports one leaves the list', () => {
  const isUnneeded = (file: string) => !LEDGER_IMPORT.test(readFileSync(join(ROOT, file), 'utf8'));

  expect(ENGINE_FILES_WITH_PROTOCOLS.filter(isUnneeded)).toEqual([]);
});
