import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { encodeRecord, RECORD } from '#ledgers/lightning/replication/log/record.ts';
import { readSpooledRecords, readSpoolSummary, Spool } from '#ledgers/lightning/replication/plugin/spool.ts';
import { packStatements } from '#ledgers/lightning/replication/statements.ts';

const MANY = 1e6;
const write = (version: number) => ({ version, statements: [`change ${version}`] });

describe('the plugin’s spool file', () => {
  let folder: string;
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'ledgerhold-spool-file-'));
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  const filled = (...versions: readonly number[]): string => {
    const spool = Spool.open(folder);
    for (const version of versions) spool.add(write(version), MANY);
    spool.close();
    return join(folder, '1.log');
  };
  const versions = () => [...readSpooledRecords(folder)].map(({ version }) => version);

  test('a Lightning node’s local write buffer, cut off at any byte, loses only the incomplete write', () => {
    const log = filled(7, 8);
    const whole = readFileSync(log);
    const { bytes } = encodeRecord(RECORD.write, 9, packStatements(['never answered']));
    for (let cut = 1; cut < bytes.length; cut += 1) {
      writeFileSync(log, whole);
      appendFileSync(log, bytes.subarray(0, cut));
      expect(readSpoolSummary(folder)).toMatchObject({ changes: 2, versions: { first: 7, newest: 8 } });
      const spool = Spool.open(folder);
      spool.add(write(9), MANY);
      spool.close();
      expect(versions()).toEqual([7, 8, 9]);
      rmSync(join(folder, 'acknowledged'));
    }
  });

  test('a Lightning node’s local write buffer is refused if an acknowledged write is missing or altered', () => {
    const log = filled(7, 8);
    const whole = readFileSync(log);
    const changed = Buffer.from(whole);
    changed[50] = 0;
    for (const damaged of [whole.subarray(0, whole.length - 1), whole.subarray(0, whole.length / 2), changed]) {
      writeFileSync(log, damaged);
      expect(() => readSpoolSummary(folder)).toThrow('is damaged');
      expect(() => Spool.open(folder)).toThrow(
        expect.objectContaining({ remedy: expect.stringContaining('snapshot') }),
      );
    }
  });

  test('a Lightning node sends all its locally queued writes, even those added meanwhile, and empties the queue', () => {
    const spool = Spool.open(folder);
    spool.add(write(0xffff_ffff), MANY);
    const sent: number[] = [];
    for (const { version } of spool.yieldRecordsThenClear()) {
      if (version !== 1) spool.add(write((version + 1) >>> 0), MANY);
      sent.push(version);
    }
    expect(sent).toEqual([0xffff_ffff, 0, 1]);
    expect(readSpoolSummary(folder)).toMatchObject({ changes: 0, size: 0 });
    spool.add(write(40), MANY);
    expect(() => spool.add(write(42), MANY)).toThrow('does not follow version 40');
    spool.close();
  });
});
