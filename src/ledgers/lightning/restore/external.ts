import { copyFile, mkdir, open, rename } from 'node:fs/promises';
import { dirname } from 'node:path';
import { getErrorMessage } from '#core/errors.ts';
import { byHand, cannotTell, DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import type { Run, RunCondition, RunState, Step } from '#features/restore/contracts/recovery.ts';
import { setAside, withFolderOwner } from '#features/restore/steps/wallet.ts';
import { FileNotWritten } from '#features/shared/system/new-file.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { isNodeRunning } from '../replication/node-running.ts';
import { hasHotJournal } from '../replication/read-database.ts';
import { copyCommittedState, findProcessUsing, SIDE_FILE_SUFFIXES } from '../replication/start/local-database.ts';
import type { SqliteWallet } from '../replication/wallet/address.ts';
import { readPostgresState, readSqliteState } from '../replication/wallet/read.ts';
import {
  explainUnfitWallet,
  findOlderChannel,
  parseChannelStates,
  type WalletState,
  WITNESS_NOTE,
  type Witness,
} from '../replication/wallet/witness.ts';
import { requireDown } from './conditions.ts';
import { CLOSING_ADVICE, confirmFreshFiles, restoreFiles, restoreSettings } from './files.ts';
import { getNodeId, type LightningTarget, readStoredSettings, readWallet } from './target.ts';

const WITNESS_FACT = `settings.${WITNESS_NOTE}`;

/** The plan may have an older backup, and the newest one may not have reached the database. */
async function readWitness({ ctx }: RunState, target: LightningTarget): Promise<Witness> {
  const vault = await ctx.openVault();
  const nodeId = getNodeId(target);
  const newest = await findNewestManifest(
    vault,
    target.plan.node,
    // The states from before a recovery that closed the channels are those of another database.
    ({ facts }) => facts['hsm-secret.node'] === nodeId && (WITNESS_FACT in facts || !('settings.database' in facts)),
  );
  const { facts } = newest ?? target.manifest;
  const channels = parseChannelStates(facts[WITNESS_FACT] ?? '');
  return { nodeId, channels, hasChannels: Number(facts['emergency-recover.channels']) > 0 };
}

/** A start without the secret makes a database of another node, which the run sets aside. */
function hasMain({ main }: SqliteWallet, nodeId: string | undefined): boolean {
  const state = readSqliteState(main);
  if (state.kind !== 'read') return state.kind === 'unread';
  return state.channels.size > 0 || state.nodeId === nodeId;
}

/** Never says "done": no backup can know that a database is the newest. */
function judgeDatabase(name: string, state: WalletState, witness: Witness): StepCheck {
  const unfit = explainUnfitWallet(state, witness);
  if (unfit !== undefined) return notDone(`${name} ${unfit}`);
  const seen =
    state.kind === 'unread' ? `it cannot be checked: ${state.why}` : 'the last backup does not show that it is old';
  return cannotTell(`${seen}. Go on only if it has every change of the node`);
}

/** Whether lightningd runs or is starting, so that an unfinished commit is no sign of a crash. */
const isInUse = async ({ folder }: LightningTarget, file: string): Promise<boolean> =>
  (await isNodeRunning(folder)) || findProcessUsing(file) !== undefined;

async function checkDatabase(run: RunState, target: LightningTarget): Promise<StepCheck> {
  const wallet = await readWallet(run, target);
  const witness = await readWitness(run, target);
  if (wallet.kind === 'postgres')
    return judgeDatabase('the database in PostgreSQL', await readPostgresState(wallet, run.ctx.childEnv), witness);
  const { main, copy } = wallet;
  // A running lightningd commits to the copy last, so it is read first.
  const copied = copy === undefined ? undefined : readSqliteState(copy);
  if (!hasMain(wallet, witness.nodeId)) {
    if (copied !== undefined) return judgeDatabase(`${main} is not in place, and its copy ${copy}`, copied, witness);
    if (Object.keys((await readStoredSettings(run, target))?.files ?? {}).length === 0)
      return cannotTell('the backup has no config that names the database, so it cannot be checked');
  }
  const own = readSqliteState(main);
  const copyHasChannels = copied?.kind === 'read' && copied.channels.size > 0;
  if (own.kind === 'unread' && copyHasChannels && !(own.isInCommit === true && (await isInUse(target, main))))
    return notDone(
      `${main} cannot be compared with ${copy}, which lightningd would overwrite: ${own.why}. Make it readable, or move it away and keep it`,
    );
  const older = own.kind === 'read' && copied?.kind === 'read' && findOlderChannel(own.channels, copied.channels);
  return older
    ? notDone(`${main} is older than ${copy}, which lightningd would overwrite: ${older}. Move it away, and keep it`)
    : judgeDatabase(main, own, witness);
}

/** Puts the copy in the place of a missing database, or lightningd would overwrite it with an empty one. */
async function adoptCopy(run: Run, target: LightningTarget): Promise<void> {
  await setAside(run, await confirmFreshFiles(run, target), SIDE_FILE_SUFFIXES);
  const wallet = await readWallet(run, target);
  const witness = await readWitness(run, target);
  if (wallet.kind !== 'sqlite' || wallet.copy === undefined || hasMain(wallet, witness.nodeId)) return;
  const { main, copy } = wallet;
  if (explainUnfitWallet(readSqliteState(copy), witness) !== undefined) return;
  const partial = `${main}.partial`;
  try {
    await mkdir(dirname(main), { recursive: true, mode: 0o700 });
    await (hasHotJournal(copy) ? copyCommittedState : copyFile)(copy, partial);
    await using file = await open(partial, 'r+');
    await file.sync();
    await setAside(
      run,
      [...SIDE_FILE_SUFFIXES, ''].map((suffix) => main + suffix),
    );
    await rename(partial, main);
  } catch (cause) {
    throw new FileNotWritten(getErrorMessage(cause), `Copy ${copy} to ${main} yourself, and run this again.`, {
      cause,
    });
  }
}

const REFUSED_REMEDY = 'Stop lightningd at once if it runs. Put the newest database in place, and run this again.';

/** It has the step's id, because it asks a person the same. */
export const requireNewestDatabase = (target: LightningTarget): RunCondition => ({
  id: 'database',
  title: 'the newest database is in place',
  read: (run) => checkDatabase(run, target),
  remedy: REFUSED_REMEDY,
  answeredBy: 'database',
});

/** lightningd does not look for the copy itself. Also read while it runs, because something else may have started it. */
export const requireFitDatabase = (target: LightningTarget): RunCondition => ({
  id: 'own-database',
  title: 'lightningd has its own database, and no old one',
  read: async (run) => {
    const wallet = await readWallet(run, target);
    if (wallet.kind === 'sqlite' && wallet.copy !== undefined && !hasMain(wallet, getNodeId(target)))
      return notDone(`${wallet.main} is missing`);
    const seen = await checkDatabase(run, target);
    return seen.state === 'not-done' ? seen : DONE;
  },
  remedy: REFUSED_REMEDY,
});

/**
 * Whatever starts lightningd early must find nothing to destroy. Without its secret, it refuses the node's database and
 * reaches no peer. So the secret comes last, and a config that names a copy comes only after the database.
 */
export const buildExternalSteps = (target: LightningTarget, files: Step): Step[] => [
  {
    id: 'prepare-database',
    title: 'Find the database',
    action: (run) =>
      withFolderOwner(target.folder, async () => {
        await adoptCopy(run, target);
        // After a failover, a person may have to change the address in the config.
        if ((await readWallet(run, target)).kind === 'postgres') await restoreSettings(run, target);
      }),
    requires: [requireDown(target)],
  },
  {
    id: 'database',
    title: 'Put the newest database in place',
    action: 'person',
    directions: [
      byHand(
        'mount its copy, or promote its synchronous standby',
        'never use a snapshot or a dump. If PostgreSQL has a new address, set `wallet=` in the config',
      ),
      CLOSING_ADVICE,
    ],
    check: (run) => checkDatabase(run, target),
  },
  {
    ...files,
    action: (run) =>
      withFolderOwner(target.folder, async () => {
        await adoptCopy(run, target);
        await restoreFiles(run, target);
      }),
    test: { ...files.test, action: (run) => restoreFiles(run, target) },
    requires: [requireDown(target), requireNewestDatabase(target)],
  },
];
