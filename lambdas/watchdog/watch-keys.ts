import pLimit from 'p-limit';
import { LedgerholdError } from '../../src/core/errors.ts';
import type { KmsKeyStatus } from '../../src/core/kms.ts';
import type { Gauges, Journal } from '../../src/core/ports.ts';
import { formatSetRanges } from '../../src/core/rotation/format-set-ranges.ts';
import type { RetainedSets } from '../../src/vault/rotation/retained-sets.ts';

export interface KeyPorts {
  readonly gauges: Gauges;
  readonly journal: Journal;
  /** Keys that encrypt everything in the vault. */
  readonly vaultKeys: readonly string[];
  /** Returns why one of the deployment's own KMS keys is at risk, or undefined if it is not. */
  readonly findKeyProblem: (arn: string) => Promise<string | undefined>;
  /** Checks a KMS key that backup sets need but this deployment does not own. The watchdog may be denied access. */
  readonly inspectKey: (key: string) => Promise<KmsKeyStatus>;
  readonly listRetainedSets: () => Promise<RetainedSets>;
}

const KEY_CONCURRENCY = 10;

/** Counts the keys at risk, and logs the sets that depend on each. The deployment's own keys must be accessible. */
export async function emitEndangeredKmsKeyCount(
  network: string,
  ownKeys: readonly string[],
  ports: KeyPorts,
): Promise<void> {
  const { journal, vaultKeys } = ports;
  const kept = await ports.listRetainedSets().catch((error: unknown) => {
    if (!(error instanceof LedgerholdError)) throw error;
    // Continue, so that the deployment's own keys are still checked.
    journal.failure('the keys that sets need are not known', {}, error);
    return { all: [], byKey: new Map<string, string[]>() } satisfies RetainedSets;
  });
  const ownKeySet = new Set(ownKeys);
  const limit = pLimit(KEY_CONCURRENCY);
  // Check each key once, although many snapshots and sets share it.
  const keys = [...new Set([...ownKeys, ...kept.byKey.keys()])];
  const checkAndLogKeyRisk = async (kmsKey: string): Promise<boolean> => {
    const keyStatus: KmsKeyStatus = ownKeySet.has(kmsKey)
      ? { fault: await ports.findKeyProblem(kmsKey) }
      : await ports.inspectKey(kmsKey);
    const sets = formatSetRanges(vaultKeys.includes(kmsKey) ? kept.all : (kept.byKey.get(kmsKey) ?? []));
    const about = { key: kmsKey, ...(sets !== '' && { sets }) };
    if (keyStatus.unseen !== undefined) journal.note('key not watched', { ...about, why: keyStatus.unseen });
    if (keyStatus.fault !== undefined) journal.note('key endangered', { ...about, why: keyStatus.fault });
    return keyStatus.fault !== undefined;
  };
  const endangered = await Promise.all(keys.map((key) => limit(() => checkAndLogKeyRisk(key))));
  ports.gauges.set('KeysEndangered', endangered.filter(Boolean).length, { network });
}
