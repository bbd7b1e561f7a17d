import { readOrElse } from '#core/errors.ts';
import { RESTORED_AT } from '#core/restore/notes/databases.ts';
import { CATCH_UP_CHANGED_AT_MS, CATCH_UP_PROGRESS, RESTARTED_WHEN_IDLE } from '#core/restore/notes/ledgers.ts';
import { COMMANDS_STATE } from '#core/restore/notes/loop.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { byHand, cannotTell, DONE, notDone } from '#core/restore/steps.ts';
import type { RunCondition, RunState, Step } from '#features/restore/contracts/recovery.ts';
import { checkAppsDown } from '#features/restore/deployment/control.ts';
import type { RecoveredNode } from '#features/restore/deployment/node.ts';
import { isDoneByHand } from '#features/restore/shared/confirmations.ts';
import { readWaits } from '#features/restore/steps/waits.ts';
import { isWaitPending, type WaitState } from '#features/restore/survey/waits.ts';

/** Apps could submit duplicates until the participant has caught up. Splice's cannot wait, because it connects the participant. */
export function buildCatchUpSteps(node: RecoveredNode, { createdAt }: Pick<RestorePlan, 'createdAt'>): Step[] {
  if (!node.parts.some(({ role }) => role === 'participant')) return [];
  const getStopTime = ({ notes }: RunState) => notes.get(RESTORED_AT)?.getTime() ?? Date.parse(createdAt);
  const check = async (run: RunState) => {
    const waits = await readWaits(run, node, getStopTime(run));
    if (waits.length === 0) return cannotTell('its database cannot be reached');
    const pending = waits.find(isWaitPending);
    return pending === undefined ? DONE : { ...notDone(pending.text), progress: formatProgress(waits) };
  };
  return [
    {
      id: `catch-up-${node.name}`,
      title: `Wait until ${node.name} rejects duplicate commands again`,
      action: 'wait',
      directions: [
        byHand(
          'it needs one event after the ledger-time tolerance, usually a minute',
          'it gets one from any transaction, and whenever it connects',
        ),
      ],
      requires: node.control?.split === undefined ? [] : [requireAppsDown(node), requireLateEvent(node, getStopTime)],
      check,
      isSkippable: true,
    },
  ];
}

const formatProgress = (waits: readonly WaitState[]): string =>
  waits.flatMap(({ progress }) => progress.map(({ reached }) => reached)).join();

const requireAppsDown = ({ name }: RecoveredNode): RunCondition => ({
  id: `apps-down-${name}`,
  title: `no app of ${name} runs while it could accept a command twice`,
  read: async ({ ctx }) => (await checkAppsDown(ctx, name)) ?? DONE,
  remedy: `Turn off what starts that app, and run this again. If no app sends a command again, add --skip catch-up-${name} instead.`,
  restoredBy: [`stop-${name}`, `start-nodes-${name}`],
  answeredBy: `stop-${name}`,
});

/** Also allows for a synchronizer whose clock is behind ours. */
const QUIET_MS = 10_000;

/** A participant asks for the time whenever it connects. Its apps are still stopped, so one restart loses nothing. */
function requireLateEvent(node: RecoveredNode, getStopTime: (run: RunState) => number): RunCondition {
  const { name } = node;
  const restoredBy = [`stop-${name}`, `start-nodes-${name}`];
  const read = async (run: RunState) => {
    const { ctx, notes } = run;
    // What a person has stopped or started is theirs to restart.
    if (notes.has(RESTARTED_WHEN_IDLE, name) || restoredBy.some((id) => isDoneByHand(run, id))) return DONE;
    if (!notes.has(COMMANDS_STATE, `start-nodes-${name}`)) return DONE;

    const since = getStopTime(run);
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- it only decides on a restart, and the step's own check reports the failure
    const waits = await readOrElse(
      () => readWaits(run, node, since),
      () => [],
    );
    const now = ctx.clock.now().getTime();
    if (notes.get(CATCH_UP_PROGRESS, name) !== formatProgress(waits)) {
      notes.set(CATCH_UP_PROGRESS, name, formatProgress(waits));
      notes.set(CATCH_UP_CHANGED_AT_MS, name, now);
    }

    const open = waits.flatMap(({ progress }) => progress.filter(({ isOver }) => !isOver));
    const hasConnected = open.length > 0 && open.every(({ reached }) => reached / 1000n > since);
    const changedAt = notes.get(CATCH_UP_CHANGED_AT_MS, name) ?? Number.NaN;
    const quietSince = Math.max(changedAt, ...open.map(({ needed }) => Number(needed / 1000n)));
    if (!hasConnected || now < quietSince + QUIET_MS) return DONE;

    notes.set(RESTARTED_WHEN_IDLE, name, true);
    return notDone('the ledger is idle, and a restart gives it one');
  };
  return {
    id: `event-${name}`,
    title: `${name} gets an event after the tolerance`,
    read,
    remedy: 'Send a transaction, such as health.ping, and run this again.',
    restoredBy,
  };
}
