import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import type { Sha256 } from '#core/names.ts';
import { TargetAway } from '#ledgers/lightning/replication/errors.ts';
import {
  decideIfNewestStateRestorable,
  type RestoreSourceName,
  type SourceReport,
} from '#ledgers/lightning/replication/restore/decide.ts';
import { type LightningRestoreOptions, restoreNewestDatabase } from '#ledgers/lightning/replication/restore/restore.ts';

describe('the state that may be restored', () => {
  const anywhere = fc.oneof(
    fc.record({ newest: fc.option(fc.integer({ min: 0, max: 5 }), { nil: undefined }) }),
    fc.constant({ away: 'it burns' }),
  );
  const spools = fc.oneof(
    fc.tuple(fc.integer({ min: 0, max: 5 }), fc.nat(3)).map(([first, more]) => ({ first, newest: first + more })),
    fc.constant({ first: undefined, newest: undefined }),
    fc.constant({ away: 'it burns' }),
  );

  test('a restored Lightning database is never older than any acknowledged write', async () => {
    const places = fc.subarray<RestoreSourceName>(['replica', 'spool', 'vault']);
    // The property holds for any refusal, so the inputs must include states that are restored.
    let restored = 0;
    await fc.assert(
      fc.property(anywhere, spools, anywhere, places, (replica, spool, vault, lost) => {
        const reports: SourceReport[] = [
          { place: 'replica', ...replica },
          { place: 'spool', ...spool },
          { place: 'vault', ...vault },
        ];
        const judged = decideIfNewestStateRestorable(reports, lost);
        if (judged.kind !== 'newest') return;

        restored += 1;
        expect(spool).not.toHaveProperty('away');
        for (const each of reports) {
          if ('away' in each) expect(lost).toContain(each.place);
          else expect(each.newest ?? 0).toBeLessThanOrEqual(judged.version);
        }
      }),
      { numRuns: 1000 },
    );
    expect(restored).toBeGreaterThan(20);
  });

  test('a Lightning restore is refused if a write is in neither the replica nor the node’s local buffer', () => {
    const reports = (first: number): SourceReport[] => [
      { place: 'replica', newest: 7 },
      { place: 'spool', first, newest: 12 },
    ];
    expect(decideIfNewestStateRestorable(reports(8), [])).toEqual({ kind: 'newest', version: 12 });
    expect(decideIfNewestStateRestorable(reports(9), [])).toMatchObject({
      kind: 'gone',
      why: expect.stringContaining('rolled back'),
    });
  });

  test('a Lightning restore is correct after the version counter wraps around to 0', () => {
    const reports = (replica: number, vault: number): SourceReport[] => [
      { place: 'replica', newest: replica },
      { place: 'vault', newest: vault },
    ];
    expect(decideIfNewestStateRestorable(reports(1, 0xffff_ffff), [])).toEqual({ kind: 'newest', version: 1 });
    expect(decideIfNewestStateRestorable(reports(0xffff_ffff, 1), [])).toMatchObject({ kind: 'gone' });
  });
});

describe('an interrupted restore', () => {
  let folder = '';
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'ledgerhold-cut-off-'));
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  const sha256 = 'ab'.repeat(32) as Sha256;
  const status = { node: 'shop', lease: 1, connected: false, version: 7, logSize: 0, snapshotSize: 0 };
  const restore = (replica: object, makeRoom?: () => Promise<void>) => {
    const usual = { newest: async () => 7, status: async () => status, takeOver: async () => 2, close: async () => {} };
    const connect = async () => ({ ...usual, ...replica });
    const to = join(folder, 'lightningd.sqlite3');
    return restoreNewestDatabase({
      connect,
      others: [],
      lost: [],
      to,
      saveLease: async () => {},
      makeRoom,
    } as unknown as LightningRestoreOptions);
  };
  const download = (version: number) => async (file: string) => {
    writeFileSync(file, 'database');
    return { version, size: 8, sha256 };
  };

  test('an interrupted Lightning restore leaves no file, and can be repeated', async () => {
    const cutOff = async (file: string) => {
      writeFileSync(file, 'data');
      throw new TargetAway('the replica has closed the connection', 'Try again.');
    };
    await expect(restore({ download: cutOff })).rejects.toThrow('has closed');
    expect(readdirSync(folder)).toEqual([]);
    expect(await restore({ download: download(7) })).toMatchObject({ kind: 'restored', version: 7, lease: 2 });
    expect(readdirSync(folder)).toEqual(['lightningd.sqlite3']);
  });

  test('a Lightning restore tries again if a supervisor recreates the empty database at the last moment', async () => {
    const file = join(folder, 'lightningd.sqlite3');
    let calls = 0;
    // The first and the third call lose the race: before the download, and before the link.
    const makeRoom = async () => (++calls % 2 === 1 ? writeFileSync(file, '') : rmSync(file));
    expect(await restore({ download: download(7) }, makeRoom)).toMatchObject({ kind: 'restored' });
    expect([calls, readFileSync(file, 'utf8')]).toEqual([4, 'database']);
  });

  test('a Lightning restore fails and leaves no file if the downloaded database is outdated', async () => {
    await expect(restore({ download: download(6) })).rejects.toMatchObject({ name: 'OlderState' });
    expect(readdirSync(folder)).toEqual([]);
  });

  test('if a Lightning restore cannot rebuild the database, the original node can still write to the replica', async () => {
    const takeOver = async () => {
      throw new Error('the old node cannot go on now');
    };
    const damaged = {
      status: async () => ({ ...status, failure: 'byte 9 does not start a complete write' }),
      takeOver,
    };
    expect(await restore(damaged)).toMatchObject({ kind: 'unknown', places: ['replica'] });
  });
});
