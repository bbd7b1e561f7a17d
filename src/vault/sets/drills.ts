import { toRestoreResults } from '../../core/evidence/drill-results.ts';
import type { Signer } from '../../core/ports.ts';
import { type CopyDrillRecord, DrillRecord } from '../../core/sets/drill.ts';
import type { Vault } from '../../core/vault.ts';
import { readIfIntact } from '../documents.ts';
import { recordResults } from '../evidence.ts';
import { getDrillKey, getDrillsPrefix } from '../layout.ts';
import { appendRecord, findNewestNumber, toLog } from '../numbered.ts';
import { isSignedByTrustedKey, resolveTrustedKeys, storeSignerPublicKey, type Trust } from '../trust.ts';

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

const findNewestDrillNumber = (vault: Vault, node: string): Promise<number> =>
  findNewestNumber(vault, toLog(getDrillsPrefix(node)));

export interface StoredDrill {
  readonly key: string;
  /** Undefined if it is damaged or of a newer format, or if no trusted key has signed it. */
  readonly record: CopyDrillRecord | undefined;
}

/** Undefined if the node has no drill. */
export async function readNewestDrill(
  vault: Vault,
  node: string,
  trust: Trust,
): Promise<{ readonly key: string; readonly record: DrillRecord | undefined } | undefined> {
  const n = await findNewestDrillNumber(vault, node);
  const key = getDrillKey(node, n);
  return n === 0 ? undefined : { key, record: await readDrillIfTrusted(vault, key, trust) };
}

/** The newest drill's record. Undefined if there is none, or no trusted key has signed it. */
export const readNewestDrillIfTrusted = async (
  vault: Vault,
  node: string,
  trust: Trust,
): Promise<DrillRecord | undefined> => (await readNewestDrill(vault, node, trust))?.record;

/** Limits the search for a passed drill. Nobody lets this many drills fail in a row. */
const MAX_DRILLS_SEARCHED = 50;

/** The newest drill that has restored something and passed, since only its times say how long a restore takes. */
export async function findNewestPassedDrill(
  vault: Vault,
  node: string,
  trust: Trust,
): Promise<DrillRecord | undefined> {
  const newest = await findNewestDrillNumber(vault, node);
  for (let n = newest; n > Math.max(0, newest - MAX_DRILLS_SEARCHED); n -= 1) {
    const drill = await readDrillIfTrusted(vault, getDrillKey(node, n), trust);
    if (drill?.outcome === 'passed' && drill.rtoMilliseconds > 0) return drill;
  }
  return undefined;
}

/** The newest drill. But one that has failed is not cleared by later ones that could not run, or could not reach the replica. */
export async function readDecidingDrill(vault: Vault, node: string, trust: Trust): Promise<StoredDrill | undefined> {
  const last = await findNewestDrillNumber(vault, node);
  let newest: StoredDrill | undefined;
  let newestWithResult: StoredDrill | undefined;
  for (let n = last; n > Math.max(0, last - MAX_DRILLS_SEARCHED); n -= 1) {
    const key = getDrillKey(node, n);
    const drill = { key, record: await readDrillIfTrusted(vault, key, trust) };
    newest ??= drill;
    const rebuild = drill.record?.steps.find(({ kind }) => kind === 'rebuild')?.outcome;
    if (rebuild === 'failed') return drill;
    if (drill.record?.outcome === 'unknown') continue;
    newestWithResult ??= drill;
    if (rebuild !== 'unknown') break;
  }
  return newestWithResult?.record?.outcome === 'failed' ? newestWithResult : newest;
}

async function readDrillIfTrusted(vault: Vault, key: string, trust: Trust): Promise<DrillRecord | undefined> {
  const drill = await readIfIntact(vault, key, DrillRecord);
  return drill !== undefined && (await isSignedByTrustedKey(vault, trust, drill)) ? drill.value : undefined;
}
