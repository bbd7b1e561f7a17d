import { ignoreError } from '#core/errors.ts';
import type { RestoreEntry } from '#core/restore/restore-log.ts';
import { getRollbackKind, type Rollback } from '#core/sets/rollback.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { getRollbacksPrefix } from '../layout/layout.ts';
import { readManifestIfIntact } from '../logs/manifests.ts';
import { readOrAddFinding } from '../logs/verify-log.ts';
import { readRestoreLog } from './backup-guard.ts';
import { omitUnusedRestores, readTimelines } from './discarded.ts';
import { roundUpToSecond } from './last-seen.ts';
import { readOpenRollbacks } from './rollbacks.ts';

// A fall is a rollback of a node's position. The states that continue from it lack what the last backup before it has.

/** By component: the time of a state, in milliseconds since 1970. For a backup, that is the time of its seal. */
export type StateTimes = ReadonlyMap<string, number>;

/**
 * The unaccepted falls from which one of these states continues, oldest first. A recovery from before a fall starts a
 * history without it. An unreadable record must not stop a restore; the checks report it.
 */
export async function listFallsOfStates(vault: Vault, node: string, states: StateTimes): Promise<Rollback[]> {
  const open = await readOrAddFinding([], getRollbacksPrefix(node), () => readOpenRollbacks(vault, node));
  const falls = (open ?? []).filter((each) => getRollbackKind(each) === 'position');
  if (falls.length === 0) return [];

  const components = [...states.keys()];
  const log = omitUnusedRestores(await readRestoreLog(vault, node)).map((entry) => addDatabases(entry, components));
  const timelines = await readTimelines(vault, node, log);

  const found: Rollback[] = [];
  for (const fall of falls) {
    const { after, until } = await readFallPeriod(vault, fall);
    const continuesFromFall = ({ component }: { readonly component: string }): boolean => {
      const time = states.get(component);
      // The time that is advised for the kept backup may be the second after its seal.
      if (time === undefined || time <= after || time === roundUpToSecond(after)) return false;
      return timelines.get(component)?.findDivergence(Math.min(until, time), time) === undefined;
    };
    if (fall.drops.some(continuesFromFall)) found.push(fall);
  }
  return found;
}

/** The entry of a restored volume may name no database. It then counts for all components. */
function addDatabases(entry: RestoreEntry, components: readonly string[]): RestoreEntry {
  if ((entry.databases ?? []).length > 0) return entry;
  return { ...entry, databases: components.map((component) => ({ component, database: component, keptAs: null })) };
}

/** The node has fallen between the seals of the kept backup and of the next one. */
async function readFallPeriod(vault: Vault, { node, seq, at }: Rollback): Promise<Record<'after' | 'until', number>> {
  const [kept, next] = await Promise.all(
    [seq, seq + 1].map((each) => readManifestIfIntact(vault, node, each).catch(ignoreError(ColdObject))),
  );

  return {
    after: kept === undefined ? Number.NEGATIVE_INFINITY : Date.parse(kept.value.sealedAt),
    until: Date.parse(next?.value.sealedAt ?? at),
  };
}
