import { spawnSync } from 'node:child_process';
import {
  cpSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { findPart, listLongFiles, PARTS } from '../runner/parts.ts';

const ROOT = join(import.meta.dirname, '../..');
const NAMES = Object.keys(PARTS);
const PREFIXES = Object.values(PARTS).flat();

const readText = (path: string): string => readFileSync(join(ROOT, path), 'utf8');

test('every long test file belongs to exactly one part', () => {
  expect(listLongFiles(ROOT).filter((file) => findPart(file) === undefined)).toEqual([]);
  expect(PREFIXES).toEqual([...new Set(PREFIXES)]);
});

test('every entry of the table selects a file for its part', () => {
  const files = listLongFiles(ROOT);
  const unused = Object.entries(PARTS).flatMap(([part, prefixes]) =>
    prefixes.filter((prefix) => !files.some((file) => file.startsWith(prefix) && findPart(file) === part)),
  );
  expect(unused).toEqual([]);
});

test('the nightly workflow runs every part', () => {
  const runs = readText('.github/workflows/ci.yaml').matchAll(/"long ([\w-]+)"/g);
  expect(Array.from(runs, ([, part]) => part)).toEqual(NAMES);
});

describe('the table in test/README.md', () => {
  const [, table = ''] = /^\| Part \|.*?\n(.*?)\n\n/ms.exec(readText('test/README.md')) ?? [];
  const patterns = Array.from(table.matchAll(/(?<!^\| )`([\w{},/-]+)`/gm), ([, pattern = '']) => pattern);

  test('describes every part', () => {
    expect(Array.from(table.matchAll(/^\| `([\w-]+)` \|/gm), ([, part]) => part)).toEqual(NAMES);
  });

  test('names only folders that exist', () => {
    expect(patterns.filter((pattern) => globSync(pattern, { cwd: ROOT }).length === 0)).toEqual([]);
  });

  test('has a part for every folder of the source', () => {
    const named = globSync(patterns, { cwd: ROOT });
    const isCovered = (path: string) => named.some((folder) => `${path}/`.startsWith(`${folder}/`));

    expect(globSync('{src/*/*,lambdas,lib}', { cwd: ROOT }).filter((path) => !isCovered(path))).toEqual([]);
  });
});

describe('in a checkout with one passing and one failing long test', () => {
  let checkout: string;

  function writeTest(path: string, expected: number): void {
    const lines = [
      "import { expect, test } from '@jest/globals';",
      `test('sum', () => expect(1 + 1).toBe(${expected}));`,
    ];
    mkdirSync(dirname(join(checkout, path)), { recursive: true });
    writeFileSync(join(checkout, path), lines.join('\n'));
  }

  function runParts(...parts: string[]): { status: number | null; stderr: string } {
    const env = { PATH: process.env['PATH'], TMPDIR: checkout, NO_COLOR: '1' };
    return spawnSync(process.execPath, ['--run', 'test:long', '--', ...parts], {
      cwd: checkout,
      env,
      encoding: 'utf8',
    });
  }

  beforeAll(() => {
    checkout = realpathSync(mkdtempSync(join(tmpdir(), 'ledgerhold-parts-')));
    const fixtures = ['test/support/bundle-once.mjs', 'test/support/postgres/initdb-once.sh'];
    for (const path of ['package.json', 'jest.config.js', 'test/runner', ...fixtures]) {
      cpSync(join(ROOT, path), join(checkout, path), { recursive: true });
    }
    for (const folder of ['bench', 'bin', 'lambdas', 'lib', 'scripts', 'src']) mkdirSync(join(checkout, folder));
    symlinkSync(join(ROOT, 'node_modules'), join(checkout, 'node_modules'));

    writeTest('test/web/passing.long.test.ts', 2);
    writeTest('test/stores/failing.long.test.ts', 3);
  });
  afterAll(() => rmSync(checkout, { recursive: true }));

  test('the failing test fails its part', () => {
    expect(runParts('stores')).toMatchObject({ status: 1, stderr: expect.stringMatching(/Tests: +1 failed, 1 total/) });
  });

  test('the other part passes', () => {
    expect(runParts('console')).toMatchObject({
      status: 0,
      stderr: expect.stringMatching(/Tests: +1 passed, 1 total/),
    });
  });

  test.each([
    ['an empty part', 'benchmarks', 'The part "benchmarks" has no test file'],
    ['an unknown part', 'typo', 'There is no part "typo"'],
  ])('%s fails, even beside a passing one', (_, part, message) => {
    expect(runParts('console', part)).toMatchObject({ status: 1, stderr: expect.stringContaining(message) });
  });
});
