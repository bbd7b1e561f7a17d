import type { Signer } from '../../core/ports.ts';
import { DrillRecord } from '../../core/sets/drill.ts';
import type { Vault } from '../../core/vault.ts';
import { putSigned, readDocument } from '../documents.ts';
import { drillKey, drillsPrefix, signatureKey } from '../layout.ts';
import { newestNumber } from '../numbered.ts';
import { orFinding } from '../prove-links.ts';
import { checkSigned, publishKey, type Trust } from '../trust.ts';

/** Signs a drill's record and stores it after the newest one. Resolves to its key. */
export async function recordDrill(vault: Vault, signer: Signer, drill: Omit<DrillRecord, 'signer'>): Promise<string> {
  const record: DrillRecord = { ...drill, signer: await publishKey(vault, signer) };
  // If another drill takes the number first, try the next one.
  for (let n = (await numberOfNewest(vault, drill.node)) + 1; ; n += 1) {
    const key = drillKey(drill.node, n);
    if ((await putSigned(vault, signer, key, record)).won) return key;
  }
}

const numberOfNewest = (vault: Vault, node: string): Promise<number> =>
  newestNumber(vault, { prefix: drillsPrefix(node), keyOf: (n) => drillKey(node, n) });

/** The newest drill's record. Undefined if there is none, or no trusted key has signed it. */
export const newestDrill = async (vault: Vault, node: string, trust: Trust): Promise<DrillRecord | undefined> =>
  readDrill(vault, drillKey(node, await numberOfNewest(vault, node)), trust);

/** More drills than anybody makes while none passes. */
const LOOK_BACK = 50;

/** The newest drill that has restored something and passed, since only its times say how long a restore takes. */
export async function newestPassedDrill(vault: Vault, node: string, trust: Trust): Promise<DrillRecord | undefined> {
  const newest = await numberOfNewest(vault, node);
  for (let n = newest; n > Math.max(0, newest - LOOK_BACK); n -= 1) {
    const drill = await readDrill(vault, drillKey(node, n), trust);
    if (drill?.outcome === 'passed' && drill.rtoMilliseconds > 0) return drill;
  }
  return undefined;
}

async function readDrill(vault: Vault, key: string, trust: Trust): Promise<DrillRecord | undefined> {
  const drill = await orFinding([], key, () => readDocument(vault, key, DrillRecord));
  if (drill === undefined) return undefined;
  const { value, bytes } = drill;
  const checked = await checkSigned(vault, trust, value.signer, bytes, (digest) => signatureKey(key, digest));
  return checked === 'good' ? value : undefined;
}
