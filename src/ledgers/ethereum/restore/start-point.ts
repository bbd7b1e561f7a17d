import { UNPACK_STEP } from '#core/chain/recovery-time.ts';
import type { RunStep } from '#features/restore/shared/drill-steps.ts';
import { describeDatabaseFormat } from '#protocols/ethereum/restore/storage.ts';
import { openBlockFile } from './block-file.ts';
import { readHeadWithClient } from './check-head.ts';
import { isDatabaseInUse } from './client.ts';
import { discardUnfinishedDatabase, readMark, setUnknownDatabaseAside, updateMark } from './datadir.ts';
import { ClientFailed, DatadirNotEmpty } from './errors.ts';
import type { PreparedImport } from './import-job.ts';
import { assertTesseraFitsDatadir, isTesseraConnected } from './private-state.ts';
import { openHistoryBranch } from './survivors.ts';
import { finishMovingState, unpackBestState } from './unpack-state.ts';

/** Makes the directory ready for an import. Resolves to the first block that it lacks, unless a step has failed. */
export async function prepareStartingPoint(job: PreparedImport, runStep: RunStep): Promise<number | undefined> {
  const { datadir } = job.places;
  await finishMovingState(job);
  const { database, plan } = await readMark(datadir);
  let height: number | undefined = 0;
  if ((database ?? plan) === undefined) await setUnknownDatabaseAside(job);
  else
    height = await runStep('read the data directory', async () => {
      const value = await readOwnHeight(job);
      return { value, text: `it is at block ${value}` };
    });
  const own = height ?? Infinity;
  // A node may have run on a finished directory, so its database is never replaced.
  const ahead = plan === undefined ? (job.states?.found.filter(({ state }) => state.head.number > own) ?? []) : [];
  if (ahead.length > 0) height = await runStep(UNPACK_STEP, () => unpackBestState(job, ahead, own));
  if (height === undefined) return undefined;
  await assertTesseraFitsDatadir(job, datadir);
  await updateMark(datadir, { head: undefined });
  return height === 0 ? 0 : height + 1;
}

/** Asks the client, because it may have gone on, or back, since the mark was written. */
async function readOwnHeight(job: PreparedImport): Promise<number> {
  const { datadir, args } = job.places;
  const mark = await readMark(datadir);
  const isUnconfirmed = (mark.reached ?? mark.plan) === undefined;
  const isUnfit = mark.genesis === undefined || mark.database !== describeDatabaseFormat(job.client, args);
  const head =
    isUnconfirmed && isUnfit
      ? undefined
      : await readHeadWithClient(job).catch((error: unknown) => {
          if (!isUnconfirmed || !(error instanceof ClientFailed) || isDatabaseInUse(error)) throw error;
        });
  if (head === undefined) await setUnknownDatabaseAside(job);
  if (head === undefined || head.number === 0) {
    // The database shows no block. It may be half made, or made with a wrong genesis or option.
    await discardUnfinishedDatabase(job);
    return 0;
  }
  if (head.number > job.target.number)
    throw new DatadirNotEmpty(datadir, `is at block ${head.number}, after block ${job.target.number} of this restore`);
  const history = openHistoryBranch(job.vault, job.records);
  const branch = job.saved === undefined ? history : await openBlockFile(job.saved.file, history);
  // Without a hash the file is damaged, which the import reports.
  if (head.hash !== ((await branch.readHash(head.number)) ?? head.hash))
    throw new DatadirNotEmpty(datadir, `is on another branch: its block ${head.number} differs`);
  if (mark.lacksPrivateState === true && isTesseraConnected(job) && !job.acceptsNoPrivateState)
    throw new DatadirNotEmpty(datadir, 'has blocks that were imported without their private state');
  await updateMark(datadir, { reached: head.number });
  return head.number;
}
