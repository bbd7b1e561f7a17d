import { expect, test } from '@jest/globals';
import type { ChainRestorePlan } from '#core/restore/chain-plan.ts';
import { createImportProgress, createUnpackProgress, parseImportedBlock } from '#ledgers/ethereum/restore/progress.ts';
import { describePlannedTime } from '#ledgers/ethereum/restore/recovery-time.ts';

test('an import reports block, rate and time left every ten seconds, by the blocks of this run', () => {
  const lines: string[] = [];
  let now = 0;
  const onBlock = createImportProgress(
    { from: 50_000, to: 100_000 },
    (line) => lines.push(line),
    () => now,
  );
  for (now = 5000; now <= 15_000; now += 5000) onBlock(50_000 + 0.4 * now);
  expect(lines).toEqual(['block 54000 of 100000, 400 blocks/s, about 1 min 55 s left']);
});

test('unpacking a state reports bytes, rate and time left every ten seconds', () => {
  const lines: string[] = [];
  let now = 0;
  const onBytes = createUnpackProgress(
    5e9,
    (line) => lines.push(line),
    () => now,
  );

  for (now = 5000; now <= 15_000; now += 5000) onBytes(500e6);

  expect(lines).toEqual(['unpacked 1.0 GB of 5.0 GB, 100 MB/s, about 40 s left']);
});

test.each([
  ['INFO [01-01|00:00:00.000] Imported new chain segment    number=102,500 hash=aa..bb blocks=2500', 102_500],
  ['| INFO  | RlpBlockImporter | Import at block     3000 / 0 gas', 3000],
  ['INFO [01-01|00:00:00.000] Loaded most recent local block    number=7', undefined],
])('the log line %j shows block %s as imported', (line, block) => {
  expect(parseImportedBlock(line)).toBe(block);
});

test.each([
  ['ahead', undefined, true],
  ['ahead', 1e6, false],
  ['behind', undefined, false],
])('with a peer that is %s and state of block %s, a plan advises the peer: %s', (state, stateBlock, advises) => {
  const recoveryTime = { seconds: 60, stateBlock, blocksToImport: 1000 };
  const plan = { recoveryTime, survivors: [{ name: 'bank-b', kind: 'node', state }] } as ChainRestorePlan;
  expect(describePlannedTime(plan).join().includes('bank-b')).toBe(advises);
});
