import { parseSetSeq } from '../../core/names.ts';
import { listComponentRestores, type RestoreEntry } from '../../core/restore/restore-log.ts';
import { hasStartedNode } from '../../core/restore/step-states.ts';
import { buildTimeline, type Timeline } from '../../core/restore/timeline.ts';
import type { Vault } from '../../core/vault.ts';
import { mapConcurrent } from '../../io/async/map-concurrent.ts';
import { readManifest } from '../manifests.ts';
import { readOrAddFinding } from '../verify-log.ts';
import { readRestoreLog } from './backup-guard.ts';

/** The histories of a node's components that were ever restored, by name. */
export type Timelines = ReadonlyMap<string, Timeline>;

export async function readTimelines(vault: Vault, node: string, log?: readonly RestoreEntry[]): Promise<Timelines> {
  const entries = omitUnusedRestores(log ?? (await readRestoreLog(vault, node)));
  const restores = entries.filter(({ act }) => act === 'restored');
  const sealed = new Map(
    await mapConcurrent(new Set(restores.flatMap(({ set }) => set ?? [])), async (set) => {
      const manifest = await readOrAddFinding([], set, () => readManifest(vault, node, parseSetSeq(set)));
      return [set, manifest && Date.parse(manifest.value.sealedAt)] as const;
    }),
  );
  const components = new Set(restores.flatMap(({ databases = [] }) => databases.map(({ component }) => component)));
  return new Map(
    [...components].map((component) => {
      // A restore from an unknown backup does not show that anything was given up.
      const own = listComponentRestores(component, entries).map((each) => ({
        ...each,
        to: each.to ?? sealed.get(each.set) ?? each.at - 1,
      }));
      return [component, buildTimeline(own)];
    }),
  );
}

/** A recovery that was abandoned before it started anything has given up no history: no node ran on what it restored. */
function omitUnusedRestores(entries: readonly RestoreEntry[]): RestoreEntry[] {
  const unused = entries.flatMap(({ run, at }) =>
    run?.state === 'abandoned' && !hasStartedNode(run) ? { from: Date.parse(run.startedAt), to: Date.parse(at) } : [],
  );
  const isUnused = (at: number) => unused.some(({ from, to }) => from <= at && at <= to);
  return entries.filter(({ act, at }) => act !== 'restored' || !isUnused(Date.parse(at)));
}

/** Why a backup does not count at `now`: it continues a restore that an undo or a second try has given up. */
export function explainDiscarded(timelines: Timelines, sealedAt: string, now: Date): string | undefined {
  const components = [...timelines].flatMap(([component, timeline]) =>
    timeline.isAbandoned(Date.parse(sealedAt), now.getTime()) ? component : [],
  );
  if (components.length === 0) return undefined;
  return `it was taken after a restore of ${components.join(', ')} that was undone or replaced by another`;
}
