import { toRestoreResults } from '#core/evidence/drill-results.ts';
import type { Signer } from '#core/ports.ts';
import { type CopyDrillRecord, DrillRecord } from '#core/sets/drill.ts';
import type { Vault } from '#core/vault.ts';
import { getDrillKey, getDrillsPrefix } from '../layout/layout.ts';
import { appendRecord, findNewestNumber, toLog } from '../logs/numbered.ts';
import { readIfTrusted, resolveTrustedKeys, storeSignerPublicKey, type Trust } from '../logs/trust.ts';
import { recordResults } from '../records/evidence.ts';

/** Signs a drill's record, stores it after the newest one, and adds its outcome to the evidence. Resolves to its key. */
export async function recordDrill(
  vault: Vault,
  signer: Signer,
  drill: Omit<DrillRecord, 'signer'>,
  publicKeys: readonly string[] = [],
): Promise<string> {
  const { network, node, endedAt } = drill;
  const record: DrillRecord = { ...drill, signer: await storeSignerPublicKey(vault, signer) };
  const { key } = await appendRecord(vault, toLog(getDrillsPrefix(node)), () => record, signer);
  const trust = await resolveTrustedKeys(vault, [await signer.publicKeyPem(), ...publicKeys]);
  const clock = { now: () => new Date(endedAt) };
  await recordResults({ vault, network, trust, signer, clock, by: 'restore test' }, node, toRestoreResults(drill));
  return key;
}

export interface StoredDrill {
  readonly key: string;
  /** Undefined if it is damaged or of a newer format, or if no trusted key has signed it. */
  readonly record: CopyDrillRecord | undefined;
}

/** Limits the search for a passed drill. Nobody lets this many drills fail in a row. */
const MAX_DRILLS_SEARCHED = 50;

export async function* readDrillsNewestFirst(vault: Vault, node: string, trust: Trust) {
  const newest = await findNewestNumber(vault, toLog(getDrillsPrefix(node)));
  for (let n = newest; n > Math.max(0, newest - MAX_DRILLS_SEARCHED); n -= 1) {
    const key = getDrillKey(node, n);
    yield { key, record: await readIfTrusted({ vault, trust }, key, DrillRecord) };
  }
}

/** Undefined if the node has no drill. */
export const readNewestDrill = async (vault: Vault, node: string, trust: Trust) =>
  (await readDrillsNewestFirst(vault, node, trust).next()).value ?? undefined;

/** The newest drill's record. Undefined if there is none, or no trusted key has signed it. */
export const readNewestDrillIfTrusted = async (
  vault: Vault,
  node: string,
  trust: Trust,
): Promise<DrillRecord | undefined> => (await readNewestDrill(vault, node, trust))?.record;

/** The newest drill that has restored something and passed, since only its times say how long a restore takes. */
export async function findNewestPassedDrill(
  vault: Vault,
  node: string,
  trust: Trust,
): Promise<DrillRecord | undefined> {
  for await (const { record } of readDrillsNewestFirst(vault, node, trust))
    if (record?.outcome === 'passed' && record.rtoMilliseconds > 0) return record;
  return undefined;
}

/** The newest drill. But one that has failed is not cleared by later ones that could not run, or could not reach the replica. */
export async function readDecidingDrill(vault: Vault, node: string, trust: Trust): Promise<StoredDrill | undefined> {
  let newest: StoredDrill | undefined;
  let newestWithResult: StoredDrill | undefined;
  for await (const drill of readDrillsNewestFirst(vault, node, trust)) {
    newest ??= drill;
    const rebuild = drill.record?.steps.find(({ kind }) => kind === 'rebuild')?.outcome;
    if (rebuild === 'failed') return drill;
    if (drill.record?.outcome === 'unknown') continue;
    newestWithResult ??= drill;
    if (rebuild !== 'unknown') break;
  }
  return newestWithResult?.record?.outcome === 'failed' ? newestWithResult : newest;
}
