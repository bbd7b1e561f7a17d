import { getErrorMessage } from '../../core/errors.ts';
import { restoreApply } from '../../features/restore/apply.ts';
import { restorePlan } from '../../features/restore/plan.ts';
import type { CommandResult } from '../command.ts';
import { goesOnText, noRestoreText, stoppedText } from '../render/demo.ts';
import type { Show } from './chain.ts';
import { PARTICIPANT_DATABASE, type PostgresEngine } from './network/engines.ts';
import { DEMO_FILES, DEMO_FOLDER, type DemoWorld } from './world.ts';

export interface RestoreShown {
  readonly plan: CommandResult;
  readonly apply: CommandResult;
  /** The error of the node's own query after the damage. */
  readonly damage: string;
  /** The participant's ledger end: before the damage, after the restore, and after more work. */
  readonly offsets: { readonly lost: bigint; readonly restored: bigint; readonly reached: bigint };
}

/** Updates after the restore that show that the node works. */
const ENOUGH_UPDATES = 20n;

/** The node loses tables, is restored from the newest set, and works again. Undefined, with a note, without PostgreSQL. */
export async function showRestore({ shell, network }: DemoWorld, show: Show): Promise<RestoreShown | undefined> {
  const { engine } = network;
  if (engine.kind === 'pglite') {
    for (const line of noRestoreText()) shell.note(line);
    return undefined;
  }
  await network.halt();
  const lost = network.load.ledgerEnd;
  const damage = await loseTables(engine);
  for (const line of stoppedText(damage)) shell.note(line);
  const file = `${DEMO_FOLDER}/restore.json`;
  const { identity } = DEMO_FILES;
  const plan = await show('restore plan: what is restored, what is lost, and the steps', 0, () =>
    restorePlan(shell, { identity, out: file }),
  );
  const apply = await show('restore apply: over the damaged node', 0, () =>
    restoreApply(shell, { identity, fenced: true }, [file]),
  );
  await network.resume();
  const restored = network.load.ledgerEnd;
  await network.load.waitForOffset(restored + ENOUGH_UPDATES);
  const offsets = { lost, restored, reached: network.load.ingested };
  for (const line of goesOnText(offsets)) shell.note(line);
  return { plan, apply, damage, offsets };
}

/** Resolves to PostgreSQL's answer to the node. */
async function loseTables({ databases, disconnect }: PostgresEngine): Promise<string> {
  await databases.participant.exec(`DROP SCHEMA ${PARTICIPANT_DATABASE} CASCADE`);
  const answer = await databases.participant
    .query('SELECT ledger_end FROM lapi_parameters')
    .then(() => 'nothing is missing', getErrorMessage);
  await disconnect();
  return answer;
}
