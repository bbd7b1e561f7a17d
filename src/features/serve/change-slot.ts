import type { SetNode } from '../../config/nodes.ts';
import {
  describeChanges,
  findChanges,
  getBackupInventory,
  type Inventory,
  isKnown,
} from '../../core/rotation/inventory.ts';
import type { Manifest } from '../../core/sets/manifest.ts';
import { withTimeLimit } from '../../io/async/time-limit.ts';
import { findNewestManifest } from '../../vault/sets/newest.ts';
import { readNodeBackupStatus } from '../backup/node-status.ts';
import { queryLiveInventories } from '../restore/plan/inventories.ts';
import { prepareSetNode } from '../shared/nodes.ts';
import { logProgress, type ServeContext } from './context.ts';

const TIMEOUT_SECONDS = 20;

/**
 * Creates `ServedNode.findChangeSlot`. A sequencer also follows the changes of its `readers`, because a member's backup
 * fits only with a later one of its sequencer.
 */
export function createChangeSlotFinder(ctx: ServeContext, node: SetNode, readers: readonly string[]) {
  /** Retries use the same slot, so that they count as attempts of one run. */
  let pending: { readonly after: number; readonly slot: Date } | undefined;
  const findSlot = async (due: Date) => {
    const newest = await findNewestManifest(ctx.vault, node.name);
    // The due backup will have the changes.
    if (newest === undefined || Date.parse(newest.sealedAt) < due.getTime()) return undefined;
    const own = await listOwnChanges(ctx, node, newest);
    // No capture starts before its slot, so this mostly spares reading the receipts.
    if (own.length + (await listReaderChanges(ctx, readers, Date.parse(newest.slot))).length === 0) return undefined;
    const { running, capturedAt } = await readNodeBackupStatus(ctx.vault, node.name, ctx.clock.now());
    const starts = [newest.slot, ...Object.values(capturedAt)].map((time) => Date.parse(time));
    const changes = [...own, ...(await listReaderChanges(ctx, readers, Math.max(...starts)))];
    // A backup by hand, as that of a rotation, may be storing them.
    if (changes.length === 0 || running.length > 0) return undefined;
    if (pending?.after !== newest.seq || pending.slot <= due) {
      const earliest = Math.max(due.getTime(), Date.parse(newest.slot)) + 1000;
      pending = { after: newest.seq, slot: new Date(Math.max(earliest, ctx.clock.now().getTime())) };
      logProgress(ctx, `${node.name}: an extra backup is due, for ${changes.join(', ')}`);
    }
    return pending.slot;
  };
  return (due: Date): Promise<Date | undefined> =>
    withTimeLimit(TIMEOUT_SECONDS, ctx.signal, () => findSlot(due)).catch(() => {
      // No failure may end `serve`. The checks and the next run report a node or vault that does not answer.
      ctx.signal.throwIfAborted();
      return undefined;
    });
}

async function listOwnChanges(ctx: ServeContext, node: SetNode, newest: Manifest): Promise<string[]> {
  if (![...mapInventories(newest).values()].some(isKnown)) return [];
  const { databases } = await prepareSetNode(ctx, node);
  return listChanges(newest, (await queryLiveInventories(ctx, newest, databases)).inventories);
}

/** What the readers' backups have gained since a time in milliseconds, or else since their first one. */
async function listReaderChanges({ vault, clock }: ServeContext, readers: readonly string[], since: number) {
  const changes: string[] = [];
  for (const reader of readers) {
    const findSealedBy = (time: number) =>
      findNewestManifest(vault, reader, ({ seq, sealedAt }) => seq === 1 || Date.parse(sealedAt) <= time);
    // No backup of the source could ever follow one that is dated in the future.
    const newest = await findSealedBy(clock.now().getTime());
    if (newest === undefined || Date.parse(newest.sealedAt) <= since) continue;
    const fitting = await findSealedBy(since);
    if (fitting !== undefined) changes.push(...listChanges(fitting, mapInventories(newest)));
  }
  return changes;
}

const mapInventories = ({ components, facts }: Manifest) =>
  new Map(components.map(({ component }) => [component, getBackupInventory(facts, component)]));

const listChanges = ({ node, facts }: Manifest, later: ReadonlyMap<string, Inventory>): string[] =>
  [...later].flatMap(([component, inventory]) =>
    describeChanges(findChanges(getBackupInventory(facts, component), inventory)).map(
      (change) => `${change} of ${node}/${component}`,
    ),
  );
