import { isOldestTestDue } from '#core/drills/due.ts';
import { toRestoreResults } from '#core/evidence/drill-results.ts';
import type { Evidence, RestoreTest } from '#core/evidence/record.ts';
import { parseSetSeq } from '#core/names.ts';
import type { Signer } from '#core/ports.ts';
import { DrillRecord, OLDER_TESTS_PREFIX } from '#core/sets/drill.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { Vault } from '#core/vault.ts';
import { getTombstoneKey } from '../layout/layout.ts';
import { findNewestSetSeq, readManifestIfIntact } from '../logs/manifests.ts';
import { appendRecord, findNewestNumber, toLog } from '../logs/numbered.ts';
import { readIfTrusted, resolveTrustedKeys, storeSignerPublicKey, type Trust } from '../logs/trust.ts';
import { readEvidence, recordResults } from '../records/evidence.ts';
import { listKeptSeqs } from './kept.ts';

// Tests of a backup that was not the newest. They say nothing about new backups, so they have a log of their own.

const getOlderTestLog = (node: string) => toLog(`${OLDER_TESTS_PREFIX}${node}/`);

/** Limits each search of the log. It covers more than a month of daily attempts. */
const MAX_TESTS_SEARCHED = 50;

export const isOlderBackup = async (vault: Vault, node: string, seq: number): Promise<boolean> =>
  seq < (await findNewestSetSeq(vault, node));

/** Like `recordDrill`, for the test of an older backup. */
export async function recordOlderTest(
  vault: Vault,
  signer: Signer,
  test: Omit<DrillRecord, 'signer'>,
  publicKeys: readonly string[] = [],
): Promise<string> {
  const { network, node, endedAt } = test;
  const record: DrillRecord = { ...test, signer: await storeSignerPublicKey(vault, signer) };
  const { key } = await appendRecord(vault, getOlderTestLog(node), () => record, signer);

  const trust = await resolveTrustedKeys(vault, [await signer.publicKeyPem(), ...publicKeys]);
  const clock = { now: () => new Date(endedAt) };
  const evidence = await readEvidence({ vault, network, trust }, node, clock.now());
  const newestTests = await omitOlderFailures(evidence, vault, node, trust);
  const results = toRestoreResults(test).filter((result) => leavesAlarmsUnchanged(result, newestTests));
  await recordResults({ vault, network, trust, signer, clock, by: 'restore test' }, node, results);
  return key;
}

/**
 * Every release derives DRILL_FAILED and DRILL_OVERDUE from the result of the newest backup in the evidence, so a pass
 * must not become that result. A new failure is always added, because plans must avoid that backup.
 */
function leavesAlarmsUnchanged({ seq, failure }: Omit<RestoreTest, 'at'>, { restores }: Evidence): boolean {
  if (failure !== undefined) return !restores.some((each) => each.seq === seq && each.failure !== undefined);
  return restores.some((each) => each.seq > seq);
}

/** Yields the records that a trusted key has signed. */
export async function* readOlderTestsNewestFirst(
  vault: Vault,
  node: string,
  trust: Trust,
): AsyncGenerator<DrillRecord> {
  const log = getOlderTestLog(node);
  // Most nodes have no such log, and in S3 a listing costs twelve times as much as this request.
  if ((await vault.stat(log.keyOf(1))) === undefined) return;

  const newest = await findNewestNumber(vault, log);
  for (let n = newest; n > Math.max(0, newest - MAX_TESTS_SEARCHED); n -= 1) {
    const record = await readIfTrusted({ vault, trust }, log.keyOf(n), DrillRecord);
    if (record?.node === node) yield record;
  }
}

/** The test that needs attention: one of a kept backup that has not passed, if no later one has. A failure goes first. */
export async function findUnpassedOlderTest(
  vault: Vault,
  node: string,
  trust: Trust,
): Promise<DrillRecord | undefined> {
  let unfinished: DrillRecord | undefined;
  for await (const test of readOlderTestsNewestFirst(vault, node, trust)) {
    if (test.outcome === 'passed') break;
    if (unfinished?.set === test.set && test.outcome === 'unknown') continue;

    const hasExpired = (await vault.stat(getTombstoneKey(node, parseSetSeq(test.set)))) !== undefined;
    if (hasExpired) continue;
    if (test.outcome === 'failed') return test;
    unfinished ??= test;
  }
  return unfinished;
}

/** The evidence without the failures of older tests at its end, which would pass for the result of the newest test. */
export async function omitOlderFailures<E extends Evidence>(
  evidence: E,
  vault: Vault,
  node: string,
  trust: Trust,
): Promise<E> {
  if (evidence.restores.at(-1)?.failure === undefined) return evidence;

  const older = await Array.fromAsync(readOlderTestsNewestFirst(vault, node, trust));
  const isOlderFailure = ({ seq, at, failure }: RestoreTest) =>
    failure !== undefined && older.some(({ set, endedAt }) => parseSetSeq(set) === seq && endedAt === at);
  const end = evidence.restores.findLastIndex((test) => !isOlderFailure(test)) + 1;
  return { ...evidence, restores: evidence.restores.slice(0, end) };
}

interface OldestTestOptions {
  readonly trust: Trust;
  readonly everyDays: number;
  readonly now: Date;
  /** Whether the caller can restore this kind of backup. */
  readonly canTest: (manifest: Manifest) => boolean;
}

/** The oldest kept backup, if its test is due. Undefined if it is also the newest, which the usual tests cover. */
export async function findOldestBackupIfDue(
  vault: Vault,
  node: string,
  { trust, everyDays, now, canTest }: OldestTestOptions,
): Promise<Manifest | undefined> {
  for (const seq of (await listKeptSeqs(vault, node, { trust })).slice(0, -1)) {
    const manifest = (await readManifestIfIntact(vault, node, seq))?.value;
    if (manifest === undefined || !canTest(manifest)) continue;

    // A person's test of a later backup does not postpone this one.
    for await (const test of readOlderTestsNewestFirst(vault, node, trust))
      if (parseSetSeq(test.set) <= seq) return isOldestTestDue(test, everyDays, now) ? manifest : undefined;
    return manifest;
  }
  return undefined;
}
