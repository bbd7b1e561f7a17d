import { globSync, readFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { KEEP_RULES } from '#core/decision/keep-rules.ts';

const NAMES = Object.values(KEEP_RULES).flatMap((group) => Object.keys(group));

const findNames = (files: string, pattern: RegExp) =>
  globSync(files).flatMap((file) => Array.from(readFileSync(file, 'utf8').matchAll(pattern), ([, name]) => name));

test('the specification has a row for each keep rule, in the order of the table', () => {
  expect(findNames('spec/retention.md', /^\| `(keep(?!Last)\w+)` \|/gm)).toEqual(NAMES);
});

test('each keep rule is in the table, and has a test under its name', () => {
  expect(findNames('src/core/decision/rules/*.ts', /const (\w+): KeepRule/g).sort()).toEqual(NAMES.toSorted());
  expect(findNames('test/core/decision/*.ts', /^test\('(keep\w+):/gm).sort()).toEqual(NAMES.toSorted());
});
