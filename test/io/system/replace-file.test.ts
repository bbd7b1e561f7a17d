import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';

const fsyncSync = jest.fn(fs.fsyncSync);
jest.unstable_mockModule('node:fs', () => ({ ...fs, fsyncSync }));
const { writeFileAtomically, writeFileAtomicallySync } = await import('#io/system/replace-file.ts');

let folder: string;
let file: string;
beforeEach(() => {
  folder = fs.mkdtempSync(join(tmpdir(), 'ledgerhold-replace-'));
  file = join(folder, 'lease');
  fsyncSync.mockClear();
});
afterEach(() => fs.rmSync(folder, { recursive: true }));

test.each([writeFileAtomically, writeFileAtomicallySync])(
  '%p replaces a file atomically, and leaves no temporary file',
  async (replace) => {
    fs.writeFileSync(file, 'old', { mode: 0o644 });
    fs.linkSync(file, join(folder, 'old'));
    await Promise.resolve(replace(file, 'new'));
    const contents = fs.readdirSync(folder).map((name) => `${name}: ${fs.readFileSync(join(folder, name), 'utf8')}`);
    expect(contents).toEqual(['lease: new', 'old: old']);
    expect(fs.statSync(file).mode & 0o777).toBe(0o600);
  },
);

test('an atomic file write fsyncs its folder unless durability is turned off', () => {
  writeFileAtomicallySync(file, '1', { durable: false });
  expect(fsyncSync).toHaveBeenCalledTimes(0);
  writeFileAtomicallySync(file, '2');
  expect(fsyncSync).toHaveBeenCalledTimes(1);
});
