import { ignoreError } from '#core/errors.ts';
import { parseSetSeq } from '#core/names.ts';
import { listComponentRestores, type RestoreEntry } from '#core/restore/restore-log.ts';
import { hasStartedNode } from '#core/restore/step-states.ts';
import { buildTimeline, type Timeline } from '#core/restore/timeline.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { readManifestIfIntact } from '../logs/manifests.ts';
import { readRestoreLog } from './backup-guard.ts';

/** The histories of a node's components that were ever restored, by name. */
export type Timelines = ReadonlyMap<string, Timeline>;

export async function readTimelines(vault: Vault, node: string, log?: readonly RestoreEntry[]): Promise<Timelines> {
  const entries = log ?? (await readRestoreLog(vault, node));
  const restores = entries.filter(({ act }) => act === 'restored');
  const sealed = new Map(
    await mapConcurrent(new Set(restores.flatMap(({ set }) => set ?? [])), async (set) => {
      const manifest = await readManifestIfIntact(vault, node, parseSetSeq(set)).catch(ignoreError(ColdObject));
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

/**
 * A recovery that was abandoned before it started anything has given up no backup: no node ran on what it restored.
 * If backups were resumed before the next restore, a person has started the node.
 */
export function omitUnusedRestores(entries: readonly RestoreEntry[]): RestoreEntry[] {
  const restores = entries.filter(({ act }) => act === 'restored');
  const isBetween = (from: string, to: string | undefined) => (entry: RestoreEntry) =>
    Date.parse(entry.at) >= Date.parse(from) && (to === undefined || Date.parse(entry.at) <= Date.parse(to));
  const unused = entries.flatMap(({ run, at }) => {
    if (run?.state !== 'abandoned' || hasStartedNode(run)) return [];
    const next = restores.find((each) => Date.parse(each.at) > Date.parse(at));
    const isResumed = entries.filter(isBetween(run.startedAt, next?.at)).some(({ act }) => act === 'ended');
    return isResumed ? [] : restores.filter(isBetween(run.startedAt, at));
  });
  return entries.filter((entry) => !unused.includes(entry));
}

/** Why a backup does not count at `now`: it continues a restore that an undo or a second try has given up. */
export function explainDiscarded(timelines: Timelines, sealedAt: string, now: Date): string | undefined {
  const components = [...timelines].flatMap(([component, timeline]) =>
    timeline.isAbandoned(Date.parse(sealedAt), now.getTime()) ? component : [],
  );
  if (components.length === 0) return undefined;
  return `it was taken after a restore of ${components.join(', ')} that was undone or replaced by another`;
}
