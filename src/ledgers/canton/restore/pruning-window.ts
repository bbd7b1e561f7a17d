import { type DatabasePlan } from '#core/restore/database-plan.ts';
import { listRestoredParts } from '#core/restore/network-plan.ts';
import type { Notice } from '#core/restore/notices.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { readNotes } from '#core/sets/notes.ts';
import { formatSeconds } from '#core/time/format-seconds.ts';
import type { Vault } from '#core/vault.ts';
import type { DatabaseOrFailoverPlan } from '#features/restore/contracts/ledger.ts';
import type { StepSource } from '#features/restore/contracts/recovery.ts';
import { findSetOf, type RecoveredNode } from '#features/restore/deployment/node.ts';
import { readUnlessVaultLost } from '#features/restore/shared/unread.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { readSetRecoveryPoint, readStateTimeAtPoint } from '#vault/sets/recovery-point.ts';
import type { ParticipantApps } from './apps.ts';

// A participant's pruning counts from the clock, and no app holds it back. So after a restore from before its window,
// it may prune all that it came back with, also what its apps have yet to read.

/** The window may end while the restore runs. A short window gets a tenth of itself instead. */
const MARGIN_SECONDS = 1800;

/** Windows in production are hours or days, so a younger backup with an unknown window is not worth a notice. */
const SHORTEST_USUAL_WINDOW_SECONDS = 3600;

export interface PruningWindow {
  /** Undefined if the restored state is within the participant's pruning window, or if it has none. */
  readonly notice: Notice | undefined;
  /** Its app will set a schedule when it starts. */
  readonly isScheduleExpected: boolean;
}

/** An app that sets the schedule at each start sets today's, so the window of the newest backup counts too. */
export async function assessPruningWindow(
  source: StepSource,
  plan: DatabaseOrFailoverPlan,
  node: RecoveredNode,
  group: ParticipantApps,
  isSetByApp: boolean,
): Promise<PruningWindow> {
  if ('moves' in plan) return { notice: undefined, isScheduleExpected: false };

  const { component } = group.participant;
  const restored = findSetOf(node, component)?.manifest;
  const newest = isSetByApp || restored === undefined ? await readNewestManifest(source.vault, node) : undefined;
  const recorded = [restored, newest].map((manifest) => readNotes(manifest ?? { facts: {} }, component));
  const windows = recorded.flatMap(({ pruningSeconds }) => pruningSeconds ?? []);
  const isScheduleExpected = isSetByApp && recorded[1]?.pruningSeconds !== undefined;

  const hasNoSchedule = windows.length === 0 && recorded.some(({ historyEnd }) => historyEnd !== undefined);
  const restoredTo = hasNoSchedule ? undefined : await findOldestRestoredTime(source.vault, plan, node, group);
  if (restoredTo === undefined) return { notice: undefined, isScheduleExpected };

  const window = windows.length === 0 ? undefined : Math.min(...windows);
  return { notice: buildNotice(source, node, group, { restoredTo, window }), isScheduleExpected };
}

/** Without the vault, the notice says that the window was not checked. */
const readNewestManifest = (vault: Vault, { name }: RecoveredNode): Promise<Manifest | undefined> =>
  readUnlessVaultLost(
    () => vault,
    () => findNewestManifest(vault, name),
  );

/** `window`: in seconds; undefined if no backup has recorded it. */
function buildNotice(
  { ctx }: StepSource,
  node: RecoveredNode,
  group: ParticipantApps,
  { restoredTo, window }: { readonly restoredTo: number; readonly window: number | undefined },
): Notice | undefined {
  const { component } = group.participant;
  const age = (ctx.clock.now().getTime() - restoredTo) / 1000;
  const id = `${node.name}/${component}`;
  if (window === undefined) {
    if (age < SHORTEST_USUAL_WINDOW_SECONDS) return undefined;
    const message = `The pruning window of ${id} was not checked, because the backup does not record it. If it is shorter than ${formatSeconds(age)}, suspend pruning before the start: docs/protocols/canton.md#a-backup-older-than-the-pruning-window`;
    return { code: 'PRUNING_NOT_CHECKED', node: node.name, component, message };
  }

  if (age < window - Math.min(MARGIN_SECONDS, window / 10)) return undefined;
  const risk = `The restored state is ${formatSeconds(age)} old, and the pruning window of ${id} is ${formatSeconds(window)}. Once started, the participant may prune what an app has yet to read, and that app then fails permanently.`;
  const action =
    group.apps.length === 0
      ? 'The config has no app of it, so the run leaves the schedule in place.'
      : 'If an app of the config is behind, the steps suspend pruning until it has caught up.';
  const others =
    'For other apps, suspend it yourself before the start: docs/protocols/canton.md#a-backup-older-than-the-pruning-window';
  return { code: 'PRUNING_WINDOW_PASSED', node: node.name, component, message: `${risk} ${action} ${others}` };
}

/** In milliseconds since 1970. Undefined if neither the participant nor one of its apps goes back. */
async function findOldestRestoredTime(
  vault: Vault,
  plan: DatabasePlan,
  node: RecoveredNode,
  { participant, apps }: ParticipantApps,
): Promise<number | undefined> {
  const components = [participant, ...apps].map(({ component }) => component);
  const parts = listRestoredParts(plan).filter(
    (part) => part.node === node.name && components.includes(part.component),
  );

  const times = await mapConcurrent(parts, async ({ component, choice }) => {
    const manifest = findSetOf(node, component)?.manifest;
    if (choice.kind === 'time') {
      const backup = manifest ?? (await readNewestManifest(vault, node));
      return [await readStateTimeAtPoint(vault, backup, component, Date.parse(choice.at))];
    }

    const point = manifest && (await readSetRecoveryPoint(vault, manifest, [component]));
    return point === undefined ? [] : [Date.parse(point)];
  });
  return times.flat().length === 0 ? undefined : Math.min(...times.flat());
}
