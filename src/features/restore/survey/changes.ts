import { formatSetId } from '#core/names.ts';
import { CHANGES_SINCE_BACKUP } from '#core/restore/notes/databases.ts';
import { openNotes, type RunNotes } from '#core/restore/notes/notes.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import {
  type CantonInventory,
  type Changes,
  describeChanges,
  findChanges,
  getBackupInventory,
  isKnown,
} from '#core/rotation/inventory.ts';
import { selectKeyChanges } from '#core/rotation/key-log.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { listVaultSubfolderNames, readManifest } from '#vault/logs/manifests.ts';
import { readOrAddFinding } from '#vault/logs/verify-log.ts';
import { findNewestRestoreOrUndo } from '#vault/records/restores.ts';
import { readRestoreLog } from '#vault/sets/backup-guard.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { findConfiguredContext, type VaultContext } from '../../shared/context.ts';
import type { PreparedNode } from '../../shared/nodes.ts';
import { openPlanVault } from '../../shared/vaults.ts';
import { PlanOutdated } from '../shared/errors.ts';
import { queryLiveInventories } from './inventories.ts';

export interface ChangedPart {
  readonly component: string;
  readonly changes: NonNullable<RestorePlan['changes']>[string];
  /** Names the private keys that the backup lacks, or else another identity in the database. */
  readonly warning: string | undefined;
}

/**
 * Compares each component of a backup with the node's newer backups, with what earlier recoveries have noted, and with
 * its database if that still answers. `prepared` is undefined without a config.
 */
export async function findChangesSinceBackup(
  ctx: VaultContext,
  vault: Vault,
  backup: Manifest,
  prepared: PreparedNode | undefined,
): Promise<ChangedPart[]> {
  const { node, seq, facts } = backup;
  const configured = prepared && findConfiguredContext(ctx);
  const { inventories, strangers } = (configured && (await queryLiveInventories(configured, backup, prepared))) ?? {};
  const newest = (await findNewestManifest(vault, node)) ?? backup;
  // A database that was restored after the newest backup may have forgotten what the node added.
  const wasRestored = Date.parse((await findNewestRestoreOrUndo(vault, node))?.at ?? '') > Date.parse(newest.sealedAt);
  const hasInventory = backup.components.some(({ component }) => isKnown(getBackupInventory(facts, component)));
  const noted = hasInventory ? await readNotedChanges(vault, newest) : [];
  return backup.components.map(({ component, role }) => {
    const [id, newestId = id] = [facts, newest.facts].map((each) => each[`${component}.identity`]);
    const stored = getBackupInventory(id === undefined || id === newestId ? newest.facts : facts, component);
    const saved = getBackupInventory(facts, component);
    const stranger = strangers?.get(component);
    const live = stranger === undefined ? (inventories?.get(component) ?? {}) : {};
    const earlier = noted.flatMap((each): CantonInventory[] => {
      const added = each.changes?.[component];
      if (added === undefined || (each.facts[`${component}.identity`] ?? id) !== id) return [];
      return [{ ...added, keySerial: (getBackupInventory(each.facts, component).keySerial ?? 0) + added.keyChanges }];
    });
    const { keys, packages, keyChanges } = findChanges(saved, stored, ...earlier, live);
    const isComplete =
      !wasRestored && (role !== 'participant' || live.packages !== undefined) && isContinuationOf(saved, live);
    const keyLog = selectKeyChanges([stored.keyLog, live.keyLog], saved.keySerial ?? 0, keyChanges);
    const changes = {
      keys: [...keys],
      packages: [...packages],
      keyChanges,
      ...(keyLog.length > 0 && { keyLog }),
      isComplete,
    };
    const remedy = keys.every((key) => stored.keys?.includes(key))
      ? `${formatSetId(node, newest.seq)} has ${keys.length === 1 ? 'it' : 'them'}`
      : `If its databases are intact, run \`ledgerhold backup --node ${node}\` first, and plan again`;
    const warning = `${formatSetId(node, seq)} lacks keys that ${component} has added since: ${keys.join(', ')}. Without an announced encryption key the node never catches up, and with only revoked keys it cannot sign. ${remedy}.`;
    const fresh =
      stranger &&
      `${component} is ${stranger} now, and not the node of the backup. What that has added is not restored.`;
    return { component, changes, warning: keys.length === 0 ? fresh : warning };
  });
}

/** What the node has added since a plan that claims to list all additions. Undefined if nothing. */
export async function describeChangesSincePlan(
  ctx: VaultContext,
  plan: RestorePlan,
  prepared: PreparedNode | undefined,
): Promise<string | undefined> {
  if (!Object.values(plan.changes ?? {}).some(({ isComplete }) => isComplete)) return undefined;
  const vault = await openPlanVault(ctx, plan);
  const backup = await readManifest(vault, plan.node, plan.seq);
  const parts = backup === undefined ? [] : await findChangesSinceBackup(ctx, vault, backup.value, prepared);
  const added = parts.flatMap(({ component, changes }) => {
    const planned = plan.changes?.[component];
    return planned?.isComplete === true ? describeChanges(findChanges(toInventory(planned), toInventory(changes))) : [];
  });
  return added.length === 0 ? undefined : `${plan.node} has got ${added.join(', ')} since the plan was made`;
}

/** Rejects with `PlanOutdated`, because the plan's steps would start the node without those additions. */
export async function assertNoChangesSincePlan(...args: Parameters<typeof describeChangesSincePlan>): Promise<void> {
  const text = await describeChangesSincePlan(...args);
  if (text !== undefined) throw new PlanOutdated(text);
}

const toInventory = ({ keys, packages, keyChanges }: Changes): CantonInventory => ({
  keys,
  packages,
  keySerial: keyChanges,
});

/** A damaged or newly initialized database lacks something that the backup has. */
const isContinuationOf = (saved: CantonInventory, live: CantonInventory): boolean =>
  isKnown(saved) &&
  (['keys', 'packages', 'keySerial'] as const).every(
    (field) => (saved[field] === undefined) === (live[field] === undefined),
  ) &&
  describeChanges(findChanges(live, saved)).length === 0;

/** What a backup lacks. A run's record keeps it for later plans, because the restored database does not show it. */
export function noteChanges(notes: RunNotes, plans: readonly RestorePlan[]): void {
  for (const { set, changes = {} } of plans) {
    const lacksAny = Object.values(changes).flatMap(describeChanges).length > 0;
    if (lacksAny) notes.set(CHANGES_SINCE_BACKUP, set, changes);
  }
}

/** What a plan has found, with the facts of its backup. */
type NotedChanges = Pick<RestorePlan, 'changes'> & Pick<Manifest, 'facts'>;

/** Reads those notes from the recoveries that began after a node's newest backup. */
async function readNotedChanges(vault: Vault, { node, sealedAt }: Manifest): Promise<NotedChanges[]> {
  // A run of several nodes is in the log of the first.
  const logs = await mapConcurrent(await listVaultSubfolderNames(vault), (name) => readRestoreLog(vault, name));
  const runs = logs.flat().flatMap(({ run }) => (run && Date.parse(run.startedAt) > Date.parse(sealedAt) ? run : []));

  const noted = runs.map(openNotes).flatMap((notes) =>
    notes
      .listSubjects(CHANGES_SINCE_BACKUP)
      .filter((set) => set.startsWith(`${node}/`))
      .map((set) => ({ set, changes: notes.get(CHANGES_SINCE_BACKUP, set) })),
  );
  // Every record of a run repeats its notes.
  const distinct = new Map(noted.map((each) => [JSON.stringify(each), each]));

  return mapConcurrent(distinct.values(), async ({ set, changes }) => {
    const manifest = await readOrAddFinding([], set, () => readManifest(vault, node, Number(set.split('/')[1])));
    return { changes, facts: manifest?.value.facts ?? {} };
  });
}
