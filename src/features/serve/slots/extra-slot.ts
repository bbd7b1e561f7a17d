import type { SetNode } from '#config/nodes.ts';
import { isUnderWay, type Maintenance } from '#core/alarms/maintenance.ts';
import { describeChangesSinceBackup, getBackupInventory, isKnown } from '#core/rotation/inventory.ts';
import { type BackupNeed, chooseBackupNeed, isExtraBackup, listBackupNeeds } from '#core/sets/extra-backup.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { isUnanswered } from '#core/sets/unanswered.ts';
import { createCache } from '#io/async/cache.ts';
import { withTimeLimit } from '#io/async/time-limit.ts';
import { isHolderProcessCertainlyDead } from '#local/holder.ts';
import { getSetLedger } from '#protocols/registry.ts';
import {
  type ComparedBackup,
  type ConfiguredSources,
  compareBackup,
  readBackupAttempts,
} from '#vault/sets/extra-backup.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { listAllSourceAddresses } from '../../backup/source-addresses.ts';
import { queryLiveInventories } from '../../restore/survey/inventories.ts';
import { createNodePorts } from '../../shared/ledgers/ledger-ports.ts';
import { listStartedSince } from '../../shared/ledgers/successors.ts';
import { logProgress } from '../../shared/log.ts';
import { type PreparedNode, prepareSetNode } from '../../shared/nodes.ts';
import type { ServeContext } from '../context.ts';
import { findIdentitiesError, queryStandstills } from './ask-node.ts';
import type { ExtraSlot } from './node-schedule.ts';

const TIMEOUT_SECONDS = 60;
const PACE_SECONDS = 60;

/** How long an idle `serve` relies on what it has read from the vault, and leaves alone a need that has to wait. */
export const LOOK_AGAIN_MS = 240_000;

/** For a validator that refuses its identities. Each question takes a token, and providers ration those. */
const ASK_AGAIN_MS = 1_800_000;

export interface ExtraSlotSources {
  /** The nodes that read from this one. */
  readonly readers: readonly string[];
  /** The node's latest maintenance. May be `LOOK_AGAIN_MS` old. */
  readonly readMaintenance: () => Promise<Maintenance | undefined>;
}

/** Creates `ServedNode.findExtraSlot`, which gathers the facts for the rule of `core/sets/extra-backup.ts`. */
export function createExtraSlotFinder(ctx: ServeContext, node: SetNode, sources: ExtraSlotSources) {
  const { vault, clock } = ctx;
  const cache = createCache(clock);
  const reuse = { maxAgeMs: LOOK_AGAIN_MS };
  const listNeeds = async (due: Date) => {
    const newest = await cache.read('newest', { ...reuse, version: due.toISOString() }, () =>
      readNewest(ctx, node, due),
    );
    const maintenance = newest && (await sources.readMaintenance());
    // During maintenance, its databases are left alone.
    if (newest === undefined || (maintenance && isUnderWay(maintenance, clock.now()))) return { needs: [] };
    const started = await listStartedSince(ctx, node, newest.manifest);
    const additions = await listAdditions(ctx, node, newest.manifest);
    const changes = [...started, ...additions, ...(await listOwnChanges(ctx, node, newest.manifest))];
    const readers = await listReaderChanges(ctx, sources.readers, newest.capturedAt);
    return { newest, needs: listBackupNeeds({ ...newest, changes, readers }, maintenance, due, clock.now()) };
  };
  let waiting: { readonly needs: string; readonly since: number; readonly ms: number } | undefined;
  /** Retries use the same slot, so that they count as attempts of one run. */
  let pending: { readonly after: number; readonly slot: Date } | undefined;
  const findSlot = async (due: Date): Promise<ExtraSlot | undefined> => {
    const startedAt = clock.now().getTime();
    const seen = await listNeeds(due);
    const about = `${seen.newest?.manifest.seq} ${describeNeeds(seen.needs)}`;
    const isWaiting = waiting?.needs === about && Math.abs(startedAt - waiting.since) < waiting.ms;
    if (seen.needs.length === 0 || isWaiting) return undefined;
    // A backup since then may have ended them.
    cache.clear();
    const { newest, needs } = await listNeeds(due);
    if (newest === undefined || needs.length === 0) return undefined;
    waiting = { needs: about, since: startedAt, ms: LOOK_AGAIN_MS };
    const prepared = await prepareSetNode(ctx, node);
    const ports = { vault, clock, isHolderGone: isHolderProcessCertainlyDead };
    const attempts = await readBackupAttempts(ports, node.name, toConfiguredSources(ctx, prepared), due);
    // The node is asked last, so that it is left alone during a recovery.
    const allowed = needs.filter((need) => chooseBackupNeed([need], attempts, PACE_SECONDS, clock.now()));
    if (allowed.length === 0) return undefined;
    const { ready, isRefused } = await selectReadyNeeds(ctx, prepared, allowed);
    if (isRefused && needs.length === 1) waiting = { ...waiting, ms: ASK_AGAIN_MS };
    const cause = ready[0]?.cause;
    if (cause === undefined || cause === 'missed') return undefined;
    waiting = undefined;
    if (pending?.after !== newest.manifest.seq || pending.slot <= due) {
      pending = { after: newest.manifest.seq, slot: chooseSlot(newest, attempts.failed?.slot, due, clock.now()) };
      logProgress(ctx, `${node.name}: an extra backup is due, for ${describeNeeds(ready)}`);
    }
    return { slot: pending.slot, cause };
  };
  return (due: Date): Promise<ExtraSlot | undefined> =>
    withTimeLimit(TIMEOUT_SECONDS, ctx.signal, () => findSlot(due)).catch(() => {
      // No failure may end `serve`. The checks and the next run report a node or vault that does not answer.
      ctx.signal.throwIfAborted();
      return undefined;
    });
}

const describeNeeds = (needs: readonly BackupNeed[]): string => needs.map(({ text }) => text).join(', ');

/** The slot of the failed attempt, if that is a time after the newest backup's. Otherwise now. */
function chooseSlot({ manifest }: ComparedBackup, failedSlot: string | undefined, due: Date, now: Date): Date {
  const toTime = (slot = '') => (/^\d{4}-\d\d-\d\dT/.test(slot) && Date.parse(slot)) || 0;
  const earliest = Math.max(due.getTime(), toTime(manifest.slot)) + 1000;
  const failed = toTime(failedSlot);
  return new Date(failed >= earliest && failed <= now.getTime() ? failed : Math.max(earliest, now.getTime()));
}

const toConfiguredSources = ({ config }: ServeContext, prepared: PreparedNode): ConfiguredSources => ({
  components: prepared.components.map(({ component }) => component),
  addresses: listAllSourceAddresses(config, prepared),
});

/** Undefined if the due backup is still to come, which ends every need. */
async function readNewest(ctx: ServeContext, node: SetNode, due: Date): Promise<ComparedBackup | undefined> {
  const manifest = await findNewestManifest(ctx.vault, node.name);
  if (manifest === undefined || new Date(manifest.sealedAt) < due) return undefined;
  return compareBackup(ctx.vault, manifest, toConfiguredSources(ctx, await prepareSetNode(ctx, node)));
}

/** Leaves out the needs that a backup could not end yet. Rejects if a database does not answer. */
async function selectReadyNeeds(ctx: ServeContext, prepared: PreparedNode, needs: readonly BackupNeed[]) {
  const standsStill = (await queryStandstills(ctx, prepared)).length > 0;
  const error = needs.some(({ cause }) => cause === 'identities')
    ? await findIdentitiesError(ctx, prepared)
    : undefined;
  const isReady = ({ cause }: BackupNeed) =>
    !(cause === 'standstill' && standsStill) && !(cause === 'identities' && error !== undefined);
  return { ready: needs.filter(isReady), isRefused: error !== undefined && !isUnanswered(error.name) };
}

async function listAdditions(ctx: ServeContext, node: SetNode, newest: Manifest): Promise<string[]> {
  const { describeAdditions } = getSetLedger(node.protocol);
  const added = await describeAdditions?.(
    node,
    newest,
    createNodePorts(ctx, () => ctx.clock.now(), ctx.signal),
  );
  return added === undefined ? [] : [added];
}

async function listOwnChanges(ctx: ServeContext, node: SetNode, newest: Manifest): Promise<string[]> {
  if (![...mapInventories(newest).values()].some(isKnown)) return [];
  const prepared = await prepareSetNode(ctx, node);
  const { inventories } = await queryLiveInventories(ctx, newest, prepared, { findsStrangers: false });
  return describeChangesSinceBackup(newest, inventories);
}

/** What the readers' backups have gained since a time in milliseconds, or else since their first one. */
async function listReaderChanges({ vault, clock }: ServeContext, readers: readonly string[], since: number) {
  const changes: string[] = [];
  for (const reader of readers) {
    const findSealedBy = (time: number) =>
      findNewestManifest(vault, reader, ({ seq, sealedAt }) => seq === 1 || Date.parse(sealedAt) <= time);
    // No backup of the source could ever follow one that is dated in the future.
    const newest = await findSealedBy(clock.now().getTime());
    const sealedAt = new Date(newest?.sealedAt ?? 0);
    if (newest === undefined || sealedAt.getTime() <= since || sealedAt > clock.now()) continue;
    const fitting = await findSealedBy(since);
    const gained = fitting === undefined ? [] : describeChangesSinceBackup(fitting, mapInventories(newest));
    changes.push(...(gained.length === 0 && isExtraBackup(newest) ? [`the extra backup of ${reader}`] : gained));
  }
  return changes;
}

const mapInventories = ({ components, facts }: Manifest) =>
  new Map(components.map(({ component }) => [component, getBackupInventory(facts, component)]));
