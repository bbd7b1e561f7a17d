import { closeSync, mkdtempSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from '@jest/globals';
import { type LogEnd, readRecordsUntilIncomplete } from '#ledgers/lightning/replication/log/read.ts';
import { encodeRecord, RECORD } from '#ledgers/lightning/replication/log/record.ts';
import { packStatements } from '#ledgers/lightning/replication/statements.ts';
import { toyWrites } from './toy-writes.ts';

const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-read-'));
afterAll(() => rmSync(folder, { recursive: true }));

const RECORDS = toyWrites(3).map(
  ({ version, statements }) => encodeRecord(RECORD.write, version, packStatements(statements)).bytes,
);
const WHOLE = Buffer.concat(RECORDS);
const [first = 0, second = 0] = RECORDS.map((_, n) => Buffer.concat(RECORDS.slice(0, n + 1)).length);

function read(bytes: Buffer): LogEnd & { versions: number[] } {
  const file = join(folder, 'log');
  writeFileSync(file, bytes);
  const fd = openSync(file, 'r');
  const versions: number[] = [];
  const records = readRecordsUntilIncomplete(fd);
  for (let next = records.next(); ; next = records.next()) {
    if (next.done === true) {
      closeSync(fd);
      return { ...next.value, versions };
    }
    versions.push(next.value.version);
  }
}

describe('the records of a log', () => {
  test('reading a Lightning replica’s log stops before a write that is truncated at any byte', () => {
    for (let size = second; size < WHOLE.length; size += 1) {
      const end = { position: second, size, following: undefined };
      expect(read(WHOLE.subarray(0, size))).toEqual({ ...end, versions: [1, 2] });
    }
  });

  test('a change to any byte of a write in the middle of a Lightning replica’s log is detected', () => {
    for (let at = first; at < second; at += 1) {
      const changed = Buffer.from(WHOLE);
      changed[at] = (changed[at] ?? 0) ^ 1;
      expect(read(changed)).toMatchObject({ position: first, following: second, versions: [1] });
    }
  });
});
