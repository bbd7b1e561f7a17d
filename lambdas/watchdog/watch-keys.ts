import pLimit from 'p-limit';
import { LedgerholdError } from '../../src/core/errors.ts';
import type { KeySight } from '../../src/core/kms.ts';
import type { Gauges, Journal } from '../../src/core/ports.ts';
import { setsText } from '../../src/core/rotation/sets-text.ts';
import type { KeptSets } from '../../src/vault/rotation/kept-sets.ts';

export interface KeyPorts {
  readonly gauges: Gauges;
  readonly journal: Journal;
  /** Keys that encrypt everything in the vault. */
  readonly vaultKeys: readonly string[];
  /** Why a key of ours is in danger; undefined if it is not. */
  readonly keyFault: (arn: string) => Promise<string | undefined>;
  /** The same for a key that only sets name. */
  readonly keySight: (key: string) => Promise<KeySight>;
  readonly keptSets: () => Promise<KeptSets>;
}

const KEYS_AT_ONCE = 10;

/** Counts the keys in danger, and logs for each which sets are lost with it. `ours`: keys that must not be invisible. */
export async function measureKeys(network: string, ours: readonly string[], ports: KeyPorts): Promise<void> {
  const { journal, vaultKeys } = ports;
  const kept = await ports.keptSets().catch((error: unknown) => {
    if (!(error instanceof LedgerholdError)) throw error;
    // Our own keys are watched even so.
    journal.failure('the keys that sets need are not known', {}, error);
    return { all: [], byKey: new Map<string, string[]>() } satisfies KeptSets;
  });
  const isOurs = new Set(ours);
  const limit = pLimit(KEYS_AT_ONCE);
  // Each key once, although many snapshots and sets share it.
  const keys = [...new Set([...ours, ...kept.byKey.keys()])];
  const look = async (key: string): Promise<boolean> => {
    const sight: KeySight = isOurs.has(key) ? { fault: await ports.keyFault(key) } : await ports.keySight(key);
    const sets = setsText(vaultKeys.includes(key) ? kept.all : (kept.byKey.get(key) ?? []));
    const about = { key, ...(sets !== '' && { sets }) };
    if (sight.unseen !== undefined) journal.note('key not watched', { ...about, why: sight.unseen });
    if (sight.fault !== undefined) journal.note('key endangered', { ...about, why: sight.fault });
    return sight.fault !== undefined;
  };
  const endangered = await Promise.all(keys.map((key) => limit(() => look(key))));
  ports.gauges.set('KeysEndangered', endangered.filter(Boolean).length, { network });
}
