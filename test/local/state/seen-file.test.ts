import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { toCanonicalBytes } from '#core/canonical.ts';
import { Instant, NetworkName, Seq, Sha256 } from '#core/names.ts';
import { buildSeenRecord, mergeSeenRecords, type Seen } from '#core/verify/seen.ts';
import { readSeenFile, SeenNotKept, SeenUnreadable, updateSeenFile } from '#local/state/seen-file.ts';
import { UnknownFormat } from '#vault/logs/documents.ts';

let folder: string;
let file: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'ledgerhold-seen-'));
  file = join(folder, 'seen.json');
});
afterEach(() => rmSync(folder, { recursive: true }));

const seen = (node: string, seq: number): Seen =>
  buildSeenRecord(
    NetworkName.parse('acme'),
    [{ kind: 'chain', node, seals: [{ seq: Seq.parse(seq), sha256: Sha256.parse('a'.repeat(64)) }] }],
    Instant.parse('2026-11-01T00:00:00.000Z'),
  );
const good = Buffer.from(toCanonicalBytes(seen('consortium', 3))).toString();

describe('the state file of a verification', () => {
  test('`verify --remember` writes its state file as canonical JSON', async () => {
    expect(await readSeenFile(file)).toBeUndefined();
    await updateSeenFile(file, () => seen('consortium', 3));
    expect(readFileSync(file, 'utf8')).toBe(good);
    expect(await readSeenFile(file)).toEqual(seen('consortium', 3));
    expect(readdirSync(folder)).toEqual(['seen.json']);
  });

  test.each([
    ['cut', good.slice(0, -1)],
    ['empty', ''],
    ['non-canonical JSON', good.replace('{', '{ ')],
    ['invalid digest', good.replace('aaaa', 'zzzz')],
    ['about something else', '{"format":"ledgerhold/vault/1","network":"acme"}'],
    ['huge', good.padEnd(2 ** 20 + 1)],
  ])('`verify --remember` rejects an invalid state file without overwriting it (%s)', async (_, text) => {
    writeFileSync(file, text);
    await expect(readSeenFile(file)).rejects.toThrow(SeenUnreadable);
    await expect(updateSeenFile(file, () => seen('consortium', 9))).rejects.toMatchObject({
      name: 'SeenUnreadable',
      kind: 'usage',
      message: expect.stringContaining(file),
      remedy: expect.stringContaining('Put back a copy'),
    });
    expect(readFileSync(file, 'utf8')).toBe(text);
    expect(readdirSync(folder)).toEqual(['seen.json']);
  });

  test('`verify --remember` rejects a state file that has a newer format or is a folder', async () => {
    writeFileSync(file, good.replace('seen/1', 'seen/2'));
    await expect(readSeenFile(file)).rejects.toThrow(UnknownFormat);
    await expect(readSeenFile(folder)).rejects.toThrow(SeenUnreadable);
  });

  test('concurrent writes to the `verify --remember` state file lose no updates', async () => {
    const writers = Array.from({ length: 20 }, (_, n) => {
      const mine = seen(`node-${n % 10}`, n + 1);
      return updateSeenFile(file, (current) => mergeSeenRecords(current, mine));
    });
    await Promise.all(writers);
    const heads = (await readSeenFile(file))?.chains.map(({ node, seals }) => `${node} ${seals[0]?.seq}`);
    expect(heads).toEqual(Array.from({ length: 10 }, (_, n) => `node-${n} ${n + 11}`));
  });

  test('`verify --remember` waits for the lock on its state file, up to a timeout', async () => {
    writeFileSync(file, good);
    writeFileSync(`${file}.lock`, '');
    const refused = updateSeenFile(file, () => seen('consortium', 9), 40);
    await expect(refused).rejects.toMatchObject({ name: 'SeenNotKept', kind: 'external' });
    expect(readFileSync(file, 'utf8')).toBe(good);
    setTimeout(() => rmSync(`${file}.lock`), 50);
    await updateSeenFile(file, () => seen('consortium', 9));
    expect(await readSeenFile(file)).toEqual(seen('consortium', 9));
  });

  test('a failed or empty update leaves the `verify --remember` state file unchanged', async () => {
    writeFileSync(file, good);
    await updateSeenFile(file, () => undefined);
    const failing = updateSeenFile(file, () => {
      throw new Error('in the middle');
    });
    await expect(failing).rejects.toThrow('in the middle');
    expect(readFileSync(file, 'utf8')).toBe(good);
    expect(readdirSync(folder)).toEqual(['seen.json']);
  });

  test('`verify --remember` follows a symbolic link to its state file', async () => {
    mkdirSync(join(folder, 'elsewhere'));
    symlinkSync(join(folder, 'elsewhere/seen.json'), file);
    writeFileSync(join(folder, 'elsewhere/seen.json'), good);
    await updateSeenFile(file, () => seen('consortium', 9));
    expect(await readSeenFile(join(folder, 'elsewhere/seen.json'))).toEqual(seen('consortium', 9));
    const nowhere = join(folder, 'nowhere/seen.json');
    await expect(updateSeenFile(nowhere, () => seen('consortium', 9))).rejects.toThrow(SeenNotKept);
    expect(existsSync(join(folder, 'nowhere'))).toBe(false);
  });
});
