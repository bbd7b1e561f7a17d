import { tryParseJson } from '../../../core/json.ts';
import { RestorePlan } from '../../../core/restore/plan.ts';
import type { RunRecord } from '../../../core/restore/run-record.ts';
import { describeChanges } from '../../../core/rotation/inventory.ts';
import type { Manifest } from '../../../core/sets/manifest.ts';
import type { Vault } from '../../../core/vault.ts';
import { mapConcurrent } from '../../../io/async/map-concurrent.ts';
import { listVaultSubfolderNames, readManifest } from '../../../vault/manifests.ts';
import { readRestoreLog } from '../../../vault/sets/backup-guard.ts';
import { readOrAddFinding } from '../../../vault/verify-log.ts';

/** What a backup lacks. A run's record keeps it for later plans, because the restored database does not show it. */
export const toChangeNotes = (plans: readonly RestorePlan[]): RunRecord['notes'] =>
  Object.fromEntries(
    plans
      .filter(({ changes = {} }) => Object.values(changes).flatMap(describeChanges).length > 0)
      .map(({ set, changes }) => [`lacks ${set}`, JSON.stringify(changes)]),
  );

/** What a plan has found, with the facts of its backup. */
type NotedChanges = Pick<RestorePlan, 'changes'> & Pick<Manifest, 'facts'>;

/** Reads those notes from the recoveries that began after a node's newest backup. */
export async function readNotedChanges(vault: Vault, { node, sealedAt }: Manifest): Promise<NotedChanges[]> {
  // A run of several nodes is in the log of the first.
  const logs = await mapConcurrent(await listVaultSubfolderNames(vault), (name) => readRestoreLog(vault, name));
  const notes = logs
    .flat()
    .flatMap(({ run }) => (run && Date.parse(run.startedAt) > Date.parse(sealedAt) ? Object.entries(run.notes) : []))
    .filter(([key]) => key.startsWith(`lacks ${node}/`));
  return mapConcurrent(new Map(notes.map((note) => [note.join(), note])).values(), async ([key, text]) => ({
    changes: RestorePlan.shape.changes.safeParse(tryParseJson(text)).data,
    facts:
      (await readOrAddFinding([], key, () => readManifest(vault, node, Number(key.split('/')[1]))))?.value.facts ?? {},
  }));
}
