import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, expect, test } from '@jest/globals';
import { getImportStepName } from '#core/chain/recovery-time.ts';
import { noEncryption } from '#io/crypto/no-encryption.ts';
import { updateMark } from '#ledgers/ethereum/restore/datadir.ts';
import type { FoundState } from '#ledgers/ethereum/restore/state-source.ts';
import { createStateWriter } from '#ledgers/ethereum/restore/store-state.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';
import { generateKeys } from '#test/support/sets/toy-sets.ts';

const datadir = mkdtempSync(join(tmpdir(), 'ledgerhold-budget-'));
afterAll(() => rmSync(datadir, { recursive: true }));
afterEach(() => updateMark(datadir, { holdsPrivateState: false }));

const BLOCKS_A_DAY = 43_200;
/** A day's blocks import in three minutes. */
const BLOCK_MS = 180_000 / BLOCKS_A_DAY;

/** Plays a daily test for 30 days, on a chain that is a year old. */
async function playMonth(importBudget?: number) {
  const { signer } = generateKeys();
  const store = { vault: new MemoryVault(), janitor: { remove: async () => {} }, signer, encryption: noEncryption };
  const month = { bytes: 0, longestImportMs: 0 };
  let base: FoundState | undefined;
  for (let day = 365; day < 395; day += 1) {
    writeFileSync(join(datadir, 'database'), Buffer.alloc(day * 100));
    const first = base?.state.head.number ?? 0;
    const last = day * BLOCKS_A_DAY;
    const steps = [{ name: getImportStepName(first, last), milliseconds: (last - first) * BLOCK_MS }];
    const test = { manifest: { network: 'acme', node: 'chain', seq: day }, steps, found: base ? [base] : [] };
    const times = { importBudget, clock: { now: () => new Date(0) }, elapsed: () => 0 };
    const writer = createStateWriter(async () => store as never, { ...test, ...times } as never);
    if (base !== undefined) {
      writer.onTried(base, 'used');
      month.longestImportMs = Math.max(month.longestImportMs, (last - first) * BLOCK_MS);
    }
    const head = { number: last, hash: `0x${'a'.repeat(64)}`, stateRoot: '0x', client: 'besu/v26.2.0' };
    const stored = await writer.store({ client: 'besu', places: { datadir, args: [] } } as never, head, false);
    if (stored !== base) month.bytes += stored?.state.archive.plain.size ?? Number.NaN;
    base = stored;
  }
  return month;
}

test('over a month of a slow chain, the budget saves four fifths of the uploads, and bounds a recovery’s import', async () => {
  const always = await playMonth(0);
  const budgeted = await playMonth();
  expect(budgeted.bytes).toBeLessThan(always.bytes / 5);
  expect(budgeted.longestImportMs).toBeLessThanOrEqual(33 * 60_000);
});

test('an encrypted state is replaced within the budget once the recipients have changed', async () => {
  await updateMark(datadir, { holdsPrivateState: true });
  const shared = { vault: new MemoryVault(), janitor: { remove: async () => {} }, signer: generateKeys().signer };
  const play = (number: number, recipients: string[], base?: FoundState) => {
    const store = { ...shared, encryption: { ...noEncryption, encoding: 'age', recipients } };
    const test = { manifest: { network: 'acme', node: 'chain', seq: number }, steps: [], found: base ? [base] : [] };
    const times = { clock: { now: () => new Date(0) }, elapsed: () => 0 };
    const writer = createStateWriter(async () => store as never, { ...test, ...times } as never);
    if (base !== undefined) writer.onTried(base, 'used');
    const head = { number, hash: `0x${'a'.repeat(64)}`, stateRoot: '0x', client: 'besu/v26.2.0' };
    return writer.store({ client: 'besu', places: { datadir, args: [] } } as never, head, false);
  };
  const first = await play(1, ['a', 'b']);
  expect((await play(2, ['b', 'a'], first))?.state.head.number).toBe(1);
  expect((await play(3, ['a', 'c'], first))?.state.head.number).toBe(3);
});
