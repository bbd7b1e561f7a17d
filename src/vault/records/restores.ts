import { toCanonicalBytes } from '#core/canonical.ts';
import type { Sha256 } from '#core/names.ts';
import type { Signer } from '#core/ports.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { RestoreEntry } from '#core/restore/restore-log.ts';
import { toStoredPlan } from '#core/restore/stored-plan.ts';
import type { Vault } from '#core/vault.ts';
import { type Finding } from '#core/verify/proof.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { getRestoreKey, getRestoresPrefix } from '../layout/layout.ts';
import { type Document, readDocument } from '../logs/documents.ts';
import { appendRecord, readLogNewestFirst, recallNewestNumber, toLog } from '../logs/numbered.ts';
import { isSignedByTrustedKey, resolveTrustedKeys, storeSignerPublicKey, type Trust } from '../logs/trust.ts';
import { readOrAddFinding } from '../logs/verify-log.ts';

/** Of any kind of plan. */
export const computePlanDigest = (plan: { readonly format: string }): Sha256 =>
  sha256(toCanonicalBytes(toStoredPlan(plan)));

export type RestoreEntryFields = Pick<RestoreEntry, 'act' | 'at' | 'user' | 'by' | 'until' | 'databases'>;

/** Signs an entry about a plan, and stores it after the newest one. */
export const appendRestoreEntryForPlan = (
  vault: Vault,
  signer: Signer,
  plan: RestorePlan,
  entry: RestoreEntryFields,
): Promise<RestoreEntry> => {
  const { network, node, set, manifest } = plan;
  return appendRestoreEntry(vault, signer, { network, node, set, manifest, plan: computePlanDigest(plan), ...entry });
};

/** Signs an entry, and stores it after the newest one of its node. */
export async function appendRestoreEntry(
  vault: Vault,
  signer: Signer,
  entry: Omit<RestoreEntry, 'format' | 'n' | 'signer'>,
): Promise<RestoreEntry> {
  const about = { ...entry, signer: await storeSignerPublicKey(vault, signer) };
  const build = (n: number) => RestoreEntry.parse({ format: 'ledgerhold/restore/1', n, ...about });
  return (await appendRecord(vault, toLog(getRestoresPrefix(entry.node)), build, signer)).value;
}

/** Yields a node's restore entries, newest first. Skips entries that cannot be read. */
export async function* readRestoresNewestFirst(vault: Vault, node: string): AsyncGenerator<Document<RestoreEntry>> {
  for await (const entry of readLogNewestFirst(vault, toLog(getRestoresPrefix(node)), RestoreEntry))
    if (getRestoreKey(entry.value.node, entry.value.n) === entry.key) yield entry;
}

/**
 * Readers skip an entry that they cannot read, so an older one would pass for a damaged newest one. Call it after such a
 * reader, whose listing it reuses.
 */
export async function findNewestRestoreDamage(vault: Vault, node: string): Promise<Finding[]> {
  const log = toLog(getRestoresPrefix(node));
  const newest = await recallNewestNumber(vault, log);
  if (newest === 0) return [];

  const key = log.keyOf(newest);
  const findings: Finding[] = [];
  await readOrAddFinding(findings, key, () => readDocument(vault, key, RestoreEntry));
  return findings;
}

/** The newest restore of a node's databases, or its undoing. Undefined if there was none. */
export async function findNewestRestoreOrUndo(vault: Vault, node: string): Promise<RestoreEntry | undefined> {
  for await (const { value } of readRestoresNewestFirst(vault, node))
    if (value.act === 'restored' || value.act === 'undone') return value;
  return undefined;
}

/**
 * Reads a node's restore log, oldest first. Entries of kind `restored` always count. Others, such as `undone`, need a
 * trusted signature, because a forged one would make events that a restore rolled back appear valid again.
 */
export async function readRestoredOrTrustedEntries(
  vault: Vault,
  node: string,
  publicKeys: readonly string[],
): Promise<RestoreEntry[]> {
  const trust = await resolveTrustedKeys(vault, publicKeys);
  const entries: RestoreEntry[] = [];
  for await (const entry of readRestoresNewestFirst(vault, node)) {
    if (entry.value.act === 'restored' || (await isSignedByTrustedKey(vault, trust, entry)))
      entries.unshift(entry.value);
  }
  return entries;
}

/** Users with an unexpired approval of this exact plan that is validly signed by a trusted key. */
export async function listUsersWithValidApproval(
  vault: Vault,
  plan: RestorePlan,
  trust: Trust,
  now: Date,
): Promise<string[]> {
  const digest = computePlanDigest(plan);
  const users = new Set<string>();
  for await (const entry of readRestoresNewestFirst(vault, plan.node)) {
    const { act, at, user, until = at } = entry.value;
    // Skip other entries before comparing times: a failover is recorded after the fact, so its time is out of order.
    if (act !== 'approved') continue;
    if (Date.parse(at) < Date.parse(plan.createdAt)) break;
    if (entry.value.plan !== digest || Date.parse(until) <= now.getTime()) continue;
    if (await isSignedByTrustedKey(vault, trust, entry)) users.add(user);
  }
  return [...users];
}
