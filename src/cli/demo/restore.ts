import { getErrorMessage } from '#core/errors.ts';
import { RecoveryRunJson } from '#features/restore/run/json.ts';
import { runRestorePlan } from '../commands/restore/plan.ts';
import { runRestore } from '../commands/restore/run.ts';
import { isLineOfCompletedStep } from '../render/restore/run.ts';
import { VALIDATOR_NODE } from './network/config.ts';
import { PARTICIPANT_DATABASE, type PostgresEngine } from './network/engines.ts';
import { formatDroppedTablesNotice, formatOffsetsAfterRestart, formatRestoreSkipped } from './render.ts';
import type { AddRow, RunDemoStep } from './results.ts';
import { DEMO_FILES, DEMO_FOLDER, type DemoSetup } from './setup.ts';
import { formatRow } from './summary.ts';

/** The node counts as working again once it has processed this many updates after the restore. */
const ENOUGH_UPDATES = 5n;

/** Drops the node's tables, restores the newest set, and restarts the node. Resolves to its JSON: null on PGlite. */
export async function runRestoreDemo(
  { cli, network }: DemoSetup,
  runStep: RunDemoStep,
  addRow: AddRow,
): Promise<object | null> {
  const { engine } = network;
  if (engine.kind === 'pglite') {
    for (const line of formatRestoreSkipped()) cli.note(line);
    addRow(formatRow('restore', 'left out: it needs PostgreSQL'));
    return null;
  }
  await network.halt();
  const lost = network.load.ledgerEnd;
  const damage = await dropParticipantTables(engine);
  for (const line of formatDroppedTablesNotice(damage)) cli.note(line);
  const file = `${DEMO_FOLDER}/restore.json`;
  const { identity } = DEMO_FILES;
  const plan = await runStep('restore plan: choose the backup', 0, async () => {
    const { text: lines, ...result } = await runRestorePlan(cli, { identity, out: file });
    // `restore run` repeats the steps of its plan.
    return { ...result, text: lines.slice(0, lines.indexOf('')) };
  });
  const steps: string[] = [];
  const note = (line: string) => {
    if (isLineOfCompletedStep(line)) steps.push(line);
    cli.note(line);
  };
  // Without a terminal, the run stops at the start of the toy, which lives in this process.
  const { ask: _, ...unattended } = { ...cli, note };
  const recover = () =>
    runRestore(unattended, { identity, fenced: true, stay: 1, done: [`additions-${VALIDATOR_NODE}`] }, [file]);
  const first = await runStep('restore run: up to the start of the node', 3, recover);
  await network.resume();
  const restored = network.load.ledgerEnd;
  await network.load.waitForOffset(restored + ENOUGH_UPDATES);
  await runStep('restore run: until the node resumes processing and has a new backup', 0, recover);
  const [apply] = RecoveryRunJson.parse(first.data).applied;
  const offsets = { lost: String(lost), restored: String(restored), reached: String(network.load.ingested) };
  for (const line of formatOffsetsAfterRestart(offsets)) cli.note(line);
  addRow(formatRow('restore', 'the node lost its tables, was restored, and runs again'));
  for (const step of steps) addRow(`  ${step}`);
  return { damage, plan: plan.data, apply, offsets };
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
