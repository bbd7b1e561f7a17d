import { LedgerholdError } from '../../core/errors.ts';
import type { KmsKeyStatus } from '../../core/kms.ts';
import { formatSetRanges } from '../../core/rotation/format-set-ranges.ts';
import { createRetainedSetsReader, type RetainedSets } from '../../vault/rotation/retained-sets.ts';
import type { AlarmBoard } from './alarm-board.ts';
import type { StepsWorld } from './steps.ts';

type Look = (key: string) => Promise<KmsKeyStatus>;

/**
 * Raises KEY_ENDANGERED for each node whose kept sets need a KMS key that is disabled or will be deleted. `look`: default:
 * KMS, with the credentials of this machine. Rejects only when `signal` aborts.
 */
export function keyWatch(
  { shell, vault }: StepsWorld,
  alarms: AlarmBoard,
  look?: Look,
): (signal: AbortSignal) => Promise<void> {
  const keptSets = createRetainedSetsReader(vault, shell.clock);
  // Loads the AWS SDK only if a set needs a key.
  const open = async (): Promise<Look> => look ?? (await import('../../aws/open.ts')).openKeyInspector();
  let looker: Promise<Look> | undefined;
  return async (signal) => {
    try {
      const kept = await keptSets();
      const sights = new Map<string, KmsKeyStatus>();
      for (const key of kept.byKey.keys()) {
        looker ??= open();
        const sight = await (await looker)(key);
        sights.set(key, sight);
        if (sight.unseen !== undefined) shell.note(`the KMS key ${key} is not watched: ${sight.unseen}`);
      }
      await tell(kept, sights, alarms, signal);
    } catch (error) {
      signal.throwIfAborted();
      if (!(error instanceof LedgerholdError)) throw error;
      shell.note(`the KMS keys that sets need are not known: ${error.message}`);
    }
  };
}

async function tell(
  { all, byKey }: RetainedSets,
  sights: ReadonlyMap<string, KmsKeyStatus>,
  alarms: AlarmBoard,
  signal: AbortSignal,
): Promise<void> {
  for (const node of new Set(all.map(nodeOf))) {
    const needed = [...sights].flatMap(([key, sight]) => {
      const sets = (byKey.get(key) ?? []).filter((set) => nodeOf(set) === node);
      return sets.length === 0 ? [] : [{ key, sets, ...sight }];
    });
    const endangered = needed.filter(({ fault }) => fault !== undefined);
    if (endangered.length > 0) {
      const reason = endangered.map(({ key, fault }) => `${key} ${fault}`).join(', ');
      const what = endangered.map(({ key, fault, sets }) => {
        return `the KMS key ${key} is in danger (${fault}): ${formatSetRanges(sets)} cannot be restored without it`;
      });
      await alarms.raise('KEY_ENDANGERED', node, reason, { what: what.join('; ') }, signal);
    } else if (needed.every(({ unseen }) => unseen === undefined)) {
      await alarms.clear('KEY_ENDANGERED', node, 'every KMS key that its sets need can be used', signal);
    }
  }
}

const nodeOf = (set: string): string => set.split('/')[0] ?? '';
