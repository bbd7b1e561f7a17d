import { hostname } from 'node:os';
import { HOLD_PLACED } from '../../core/restore/notes/step-memory.ts';
import { type Vault, VaultUnavailable } from '../../core/vault.ts';
import { VaultReadOnly } from '../../vault/access/as-of.ts';
import { placeRetentionHold } from '../../vault/sets/holds.ts';
import type { BaseContext } from '../shared/context.ts';
import { getStepMemory, Yielded } from '../shared/system/invocation.ts';

/** How long a set is protected: longer than any restore. If the process is killed, the hold expires by itself. */
const HOLD_HOURS = 24;

/**
 * Protects a set from retention during `work`. Only warns if the vault is not writable, because that must not fail a
 * restore.
 */
export async function withSetProtectedFromRetention<T>(
  { actor, clock, report, isRehearsal, invocation }: BaseContext,
  vault: Vault,
  { node, seq }: { readonly node: string; readonly seq: number },
  purpose: 'restore' | 'drill',
  work: () => Promise<T>,
): Promise<T> {
  if (isRehearsal === true) return work();
  const holder = invocation?.execution ?? `${actor} on ${hostname()}, process ${process.pid}`;
  const by = `${purpose} by ${holder}`;
  const tryHoldSetForHours = async (hours: number): Promise<boolean> => {
    try {
      await placeRetentionHold(
        { node, seq, by, until: new Date(clock.now().getTime() + hours * 3_600_000) },
        { vault, clock },
      );
      return true;
    } catch (error) {
      if (!(error instanceof VaultUnavailable || error instanceof VaultReadOnly)) throw error;
      report({ type: 'warning', message: `${node}/${seq} is not protected from retention: ${error.message}` });
      return false;
    }
  };
  const memory = getStepMemory({ invocation });
  if (!memory.has(HOLD_PLACED) && (await tryHoldSetForHours(HOLD_HOURS))) memory.set(HOLD_PLACED, true);
  let hasYielded = false;
  try {
    return await work();
  } catch (error) {
    hasYielded = error instanceof Yielded;
    throw error;
  } finally {
    if (memory.has(HOLD_PLACED) && !hasYielded) {
      memory.delete(HOLD_PLACED);
      await tryHoldSetForHours(0);
    }
  }
}
