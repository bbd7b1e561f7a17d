/**
 * The one pass of retention: read the recorded settings, decide, record, and only then delete. `serve`, `prune`, the
 * Lambda and the second account differ in how they gather the facts and reach the store.
 */

import type { RetentionSettings } from '#core/decision/settings.ts';
import { LedgerholdError } from '#core/errors.ts';
import { advanceMachineSchedule, type MachineSchedule } from '#core/retention/machine-schedule.ts';
import type { NodeEffects } from '#core/retention/settings-record.ts';
import { NO_CHANGES, omitFinishedWeeks, readChanges, recordSettings, type SettingsLogs } from '../policy/settings.ts';
import type { NodeDecision, Waits } from './decide.ts';

/**
 * - `schedule`: earlier settings keep their backups for a week after a notification.
 * - `person`: today's settings act at once.
 * - `preview`: decides as `schedule` does, but cannot ask the store whether a week is over, because that takes a write.
 */
export type Trigger = 'schedule' | 'person' | 'preview';

export interface DecidedNodes {
  /** By node. One that has no backup is left out. */
  readonly nodes: ReadonlyMap<string, Pick<NodeDecision<never>, 'changes' | 'awaitingCopy'>>;
  /** False if the decision for a node has failed. */
  readonly isComplete: boolean;
}

export interface PassRequest<Plan> {
  readonly trigger: Trigger;
  readonly settings: RetentionSettings;
  /** By the stack's config. Default: by the record. */
  readonly machine?: MachineSchedule | undefined;
  readonly logs: SettingsLogs;
  readonly now: Date;
  /** Gathers the facts, and asks `decideNode` for each node. */
  decide(waits: Waits): Promise<Plan>;
  summarize(plan: Plan): DecidedNodes;
  /** With the trigger `person`, a record that cannot be written only leaves the waits as they are. */
  readonly onUnrecorded?: ((error: LedgerholdError) => void) | undefined;
}

export interface Pass<Plan> {
  readonly plan: Plan;
  /** Records the settings, and then calls `remove`. */
  apply<Result>(remove: (plan: Plan) => Promise<Result>): Promise<Result>;
}

export async function preparePass<Plan>(request: PassRequest<Plan>): Promise<Pass<Plan>> {
  const { trigger, settings: today, logs, now } = request;
  const found = await readChanges(logs, today, now);
  const changes = trigger === 'schedule' ? await omitFinishedWeeks(logs, found, now) : found;
  const machine = advanceMachineSchedule((await logs.record.read()).machine, request.machine, now);
  const plan = await request.decide({ earlier: changes.earlier, isImmediate: trigger === 'person', machine });

  const record = async (): Promise<void> => {
    const { nodes, isComplete } = request.summarize(plan);
    // No backup was kept by any settings, and the vault's disk may not be mounted.
    if (nodes.size === 0) return;

    const awaitingCopy = [...nodes.values()].flatMap((node) => node.awaitingCopy);
    if (trigger === 'schedule') {
      const effects = changes.earlier.map((_, index) => collectEffects(nodes, index));
      return recordSettings(logs, { ...changes, today, effects, isComplete, awaitingCopy, machine }, now);
    }

    await recordSettings(logs, { ...NO_CHANGES, today, awaitingCopy, machine }, now).catch((error: unknown) => {
      if (!(error instanceof LedgerholdError) || request.onUnrecorded === undefined) throw error;
      request.onUnrecorded(error);
    });
  };

  return {
    plan,
    async apply(remove) {
      if (trigger === 'preview') throw new TypeError('a preview deletes nothing');

      await record();
      return remove(plan);
    },
  };
}

function collectEffects(nodes: DecidedNodes['nodes'], index: number): NodeEffects {
  const effects = [...nodes].flatMap(([node, { changes }]) => {
    const effect = changes[index];
    return effect === undefined ? [] : [[node, effect] as const];
  });

  return new Map(effects);
}
