import { getErrorMessage } from '../../core/errors.ts';
import { runApply } from '../commands/restore/apply.ts';
import { runRestorePlan } from '../commands/restore/plan.ts';
import { PARTICIPANT_DATABASE, type PostgresEngine } from './network/engines.ts';
import { formatDroppedTablesNotice, formatOffsetsAfterRestart, formatRestoreSkipped } from './render.ts';
import type { RestoreResults, RunDemoStep } from './results.ts';
import { DEMO_FILES, DEMO_FOLDER, type DemoSetup } from './setup.ts';

/** The node counts as working again once it has processed this many updates after the restore. */
const ENOUGH_UPDATES = 20n;

/** Drops the node's tables, restores the newest set, and restarts the node. Skipped with a note on PGlite. */
export async function runRestoreDemo(
  { cli, network }: DemoSetup,
  runStep: RunDemoStep,
): Promise<RestoreResults | undefined> {
  const { engine } = network;
  if (engine.kind === 'pglite') {
    for (const line of formatRestoreSkipped()) cli.note(line);
    return undefined;
  }
  await network.halt();
  const lost = network.load.ledgerEnd;
  const damage = await dropParticipantTables(engine);
  for (const line of formatDroppedTablesNotice(damage)) cli.note(line);
  const file = `${DEMO_FOLDER}/restore.json`;
  const { identity } = DEMO_FILES;
  const plan = await runStep('restore plan: choose the backup', 0, () => runRestorePlan(cli, { identity, out: file }));
  const apply = await runStep('restore apply: over the damaged node', 0, () =>
    runApply(cli, { identity, fenced: true }, [file]),
  );
  await network.resume();
  const restored = network.load.ledgerEnd;
  await network.load.waitForOffset(restored + ENOUGH_UPDATES);
  const offsets = { lost, restored, reached: network.load.ingested };
  for (const line of formatOffsetsAfterRestart(offsets)) cli.note(line);
  return { plan, apply, damage, offsets };
}

/** Drops the participant's tables. Resolves to the error that the node's next query gets. */
async function dropParticipantTables({ databases, disconnect }: PostgresEngine): Promise<string> {
  await databases.participant.exec(`DROP SCHEMA ${PARTICIPANT_DATABASE} CASCADE`);
  const answer = await databases.participant
    .query('SELECT ledger_end FROM lapi_parameters')
    .then(() => 'nothing is missing', getErrorMessage);
  await disconnect();
  return answer;
}
