import { isSetNode } from '#config/order.ts';
import { dropFailure } from '#core/errors.ts';
import { defineCaptureFailure } from '#core/sets/receipts.ts';
import type { StopRisk } from '#features/backup/ledger.ts';
import { openDatabase, type ReaderContext } from '#features/shared/databases/database-readers.ts';
import { DatabaseUnseen } from '#features/shared/logins/database-access.ts';
import { type PreparedNode, prepareSetNode } from '#features/shared/nodes.ts';
import { ignoreAbsentDatabase } from '#io/postgres/absence.ts';
import { ALLOCATE_PARTY } from '#protocols/canton/orderer/messages.ts';
import { listOrdererPairs } from '#protocols/canton/orderer/pairs.ts';
import { isNewSuccessor } from '#protocols/canton/orderer/restart.ts';
import { parseRestartNotes } from '#protocols/canton/orderer/state.ts';
import { AWAITS_SUCCESSOR_NOTE } from '#protocols/canton/upgrade-window.ts';

/** The note of each dump for which `quiesce` did not stop the node. It names the component at risk. */
const NOT_STOPPED_NOTE = 'notStopped';

const describeRisk = (component: string): string =>
  `${component} has had no topology change since the synchronizer’s upgrade, so it might not start again after a stop`;

export const CannotStop = defineCaptureFailure('CannotStop', 'refused', (component: string) => [
  `the node was not stopped for its snapshots: ${describeRisk(component)}`,
  `${ALLOCATE_PARTY}, and run the backup again. Before the upgrade time, take the successor out of the config and out of what \`quiesce.stop\` stops.`,
]);

export async function findStopRisk(ctx: ReaderContext, started: PreparedNode): Promise<StopRisk | undefined> {
  const component = await findUnstoppableComponent(ctx, started);
  if (component === undefined) return undefined;
  return { notes: { [NOT_STOPPED_NOTE]: component }, refusal: new CannotStop(component) };
}

/**
 * Finds a component that a stop could leave in a state from which it never starts. A stop takes seconds, so no moment
 * can be chosen for it. The stop command may also reach a successor that backups still leave out. Rejects if a database
 * is there but cannot be read, so that the node is not stopped.
 */
async function findUnstoppableComponent(ctx: ReaderContext, started: PreparedNode): Promise<string | undefined> {
  const configured = ctx.config.nodes.filter(isSetNode).find(({ name }) => name === started.node.name);
  const prepared = started.notStarted && configured ? await prepareSetNode(ctx, configured) : started;

  // A successor may not be set up yet. A database in RDS may have no login.
  const readNotes = async (component: string) =>
    (await openDatabase(ctx, prepared, component)
      .readNotes()
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- a database in RDS may have no login
      .catch(dropFailure(DatabaseUnseen))
      .catch(ignoreAbsentDatabase)) ?? {};

  for (const { sequencer, orderer } of listOrdererPairs(prepared.components)) {
    const state = parseRestartNotes(await readNotes(sequencer.component));
    const hasOrderer = orderer !== undefined || state.orderer !== undefined;
    if (hasOrderer && state.sequencer !== undefined && isNewSuccessor(state.sequencer)) return sequencer.component;
  }

  for (const { component } of prepared.components.filter(({ role }) => role === 'participant'))
    if (AWAITS_SUCCESSOR_NOTE in (await readNotes(component))) return component;
  return undefined;
}

/** Warns of a backup whose dumps were taken while the node ran, although its config has `quiesce`. */
export function listNotStoppedWarnings(facts: Readonly<Record<string, string>>): string[] {
  const [, component] = Object.entries(facts).find(([name]) => name.endsWith(`.${NOT_STOPPED_NOTE}`)) ?? [];
  if (component === undefined) return [];
  return [
    `the node was not stopped, so its dumps are in order, but not of one moment: ${describeRisk(component)}. ${ALLOCATE_PARTY}.`,
  ];
}
