import { LedgerholdError } from '../../core/errors.ts';
import type { KmsKeyStatus } from '../../core/kms.ts';
import { formatSetRanges } from '../../core/rotation/format-set-ranges.ts';
import { createCachedRetainedSetsReader, type RetainedSets } from '../../vault/rotation/retained-sets.ts';
import type { AlarmBoard } from './alarm-board.ts';
import { logProgress, type ServeContext } from './context.ts';

type KeyInspector = (key: string) => Promise<KmsKeyStatus>;

/**
 * Creates a check that raises KEY_ENDANGERED for each node whose retained sets need a KMS key that is disabled or will be
 * deleted. `inspectKey` defaults to KMS with this machine's credentials. The check rejects only when `signal` aborts.
 */
export function createKmsKeyAlarmCheck(
  ctx: Pick<ServeContext, 'vault' | 'clock' | 'report'>,
  alarms: AlarmBoard,
  inspectKey?: KeyInspector,
): (signal: AbortSignal) => Promise<void> {
  const readRetainedSets = createCachedRetainedSetsReader(ctx.vault, ctx.clock);
  // Loads the AWS SDK only if a set needs a key.
  const openInspector = async (): Promise<KeyInspector> =>
    inspectKey ?? (await import('../../aws/open.ts')).openKeyInspector();
  let inspector: Promise<KeyInspector> | undefined;
  return async (signal) => {
    try {
      const retained = await readRetainedSets();
      const statuses = new Map<string, KmsKeyStatus>();
      for (const key of retained.byKey.keys()) {
        inspector ??= openInspector();
        const status = await (await inspector)(key);
        statuses.set(key, status);
        if (status.unseen !== undefined) logProgress(ctx, `the KMS key ${key} is not watched: ${status.unseen}`);
      }
      await updateKeyAlarms(retained, statuses, alarms, signal);
    } catch (error) {
      signal.throwIfAborted();
      if (!(error instanceof LedgerholdError)) throw error;
      logProgress(ctx, `the KMS keys that sets need are not known: ${error.message}`);
    }
  };
}

async function updateKeyAlarms(
  { all, byKey }: RetainedSets,
  statuses: ReadonlyMap<string, KmsKeyStatus>,
  alarms: AlarmBoard,
  signal: AbortSignal,
): Promise<void> {
  for (const node of new Set(all.map(parseNodeName))) {
    const needed = [...statuses].flatMap(([key, status]) => {
      const sets = (byKey.get(key) ?? []).filter((set) => parseNodeName(set) === node);
      return sets.length === 0 ? [] : [{ key, sets, ...status }];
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

const parseNodeName = (set: string): string => set.split('/')[0] ?? '';
