import { existsSync } from 'node:fs';
import { mkdir, readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { getErrorCode, LedgerholdError } from '#core/errors.ts';
import { isOlderVersion } from '#core/parsing/versions.ts';
import type { Artifact } from '#core/sets/receipts.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { unpackTar } from '#io/compression/unpack.ts';
import { syncFolder } from '#io/system/replace-file.ts';
import { parseClientVersion } from '#protocols/ethereum/clients.ts';
import { CLIENT_COMMANDS } from '#protocols/ethereum/restore/client-commands.ts';
import { describeDatabaseFormat } from '#protocols/ethereum/restore/storage.ts';
import { IdentityNeeded, openDecodedArtifactStream, tapStream } from '#vault/transfer/artifact.ts';
import { DEFAULT_ANCIENT_FOLDER, moveAncientData } from './ancient-folder.ts';
import { verifyHeadWithClient } from './check-head.ts';
import { discardUnfinishedDatabase, WORK_FOLDER } from './datadir.ts';
import { ClientFailed } from './errors.ts';
import { applyGenesis, type ChainRestore, type PreparedImport } from './import-job.ts';
import { assertTesseraFitsDatadir, isTesseraConnected } from './private-state.ts';
import { createUnpackProgress } from './progress.ts';
import { type FoundState, findStateObstacle } from './state-source.ts';

/** Folders in the work folder: a state is unpacked and checked in the first, and then renamed to the second. */
const UNCHECKED = 'unchecked-state';
const CHECKED = 'checked-state';

/** Whether an interrupted restore has left a state, or a part of one. */
export const hasStagedState = (datadir: string): boolean =>
  [UNCHECKED, CHECKED].some((name) => existsSync(join(datadir, WORK_FOLDER, name)));

/** Puts the first state that works into the data directory. `value` is its block, or `ownHeight` if none works. */
export async function unpackBestState(
  job: PreparedImport,
  candidates: readonly FoundState[],
  ownHeight: number,
): Promise<{ readonly value: number; readonly text: string }> {
  const notes: string[] = [];
  for (const found of candidates) {
    const { head, archive } = found.state;
    const why = await tryUnpackState(job, found);
    if (why === undefined) {
      // Before the move, so that the directory still takes private state once the operator has set Tessera up.
      await assertTesseraFitsDatadir(job, join(job.work, UNCHECKED));
      await discardUnfinishedDatabase(job);
      await rename(join(job.work, UNCHECKED), join(job.work, CHECKED));
      await finishMovingState(job);
      job.states?.onTried?.(found, 'used');
      return {
        value: head.number,
        text: [`block ${head.number}, ${formatBytes(archive.plain.size)}`, ...notes].join('; '),
      };
    }
    await rm(join(job.work, UNCHECKED), { recursive: true, force: true });
    const message = `the stored state of block ${head.number} is passed over: ${why}`;
    job.report?.({ type: 'warning', message });
    notes.push(message);
  }
  return { value: ownHeight, text: notes.join('; ') };
}

/** Resolves to the reason if the state cannot be used. */
async function tryUnpackState(job: PreparedImport, found: FoundState): Promise<string | undefined> {
  const database = describeDatabaseFormat(job.client, job.places.args);
  try {
    const needs = { database, version: job.version, needsPrivateState: isTesseraConnected(job) };
    const obstacle = await findStateObstacle(found.state, job, needs);
    if (obstacle?.isOfOtherBranch === true) job.states?.onTried?.(found, 'unusable');
    if (obstacle === undefined) await unpackCheckedState(job, found);
    return obstacle?.why;
  } catch (error) {
    job.signal?.throwIfAborted();
    // `tar` takes a run of zeros for the end, and exits before the digest is compared.
    if (getErrorCode(error) === 'EPIPE') return 'its archive ends too early';
    if (!(error instanceof LedgerholdError)) throw error;
    if (error.kind === 'violation') job.states?.onTried?.(found, 'unusable');
    return error instanceof IdentityNeeded ? `it is encrypted. ${error.remedy}` : error.message;
  }
}

async function unpackCheckedState(job: PreparedImport, found: FoundState): Promise<void> {
  const { head, clientVersion: madeBy } = found.state;
  const datadir = join(job.work, UNCHECKED);
  await mkdir(datadir, { mode: 0o700 });
  await unpackStateArchive(job, found.vault, found.state.archive, datadir);
  // A state has its old blocks in the default place, and one that fails its check must leave nothing behind.
  const ancientFolder = job.ancientFolder && join(datadir, DEFAULT_ANCIENT_FOLDER);
  const staged = { ...job, ancientFolder, places: { ...job.places, datadir } };
  await applyGenesis(staged, job.firstGenesis.file);
  const installed = parseClientVersion((await verifyHeadWithClient(staged, head)).client);
  // A program that prints no version tells it only now.
  if (isOlderVersion(installed, madeBy))
    throw new ClientFailed(`version ${madeBy} has made it, and ${installed} is installed`, '');
  for (const path of CLIENT_COMMANDS[job.client].ownFiles)
    await rm(join(datadir, path), { recursive: true, force: true });
  // `tar` leaves its files in the page cache, and a client syncs only what it has written itself.
  await mapConcurrent(await readdir(datadir, { recursive: true }), (name) => syncFolder(join(datadir, name)));
}

/** Rejects with `ArtifactDamaged`, at the end at the latest, if the archive is not the one that was signed. */
export function unpackStateArchive(
  {
    states,
    report,
    environment,
    signal = AbortSignal.any([]),
  }: Pick<ChainRestore, 'states' | 'report' | 'environment' | 'signal'>,
  vault: Vault,
  archive: Artifact,
  folder: string,
): Promise<void> {
  const source = openDecodedArtifactStream(vault, archive, states?.decrypt, { reuseBuffer: true });
  const onBytes = createUnpackProgress(archive.plain.size, (message) => report?.({ type: 'progress', message }));
  const counted = tapStream(source, ({ length }) => onBytes(length));

  return unpackTar(counted, folder, environment, signal);
}

/** Moves a checked state into the data directory, also after a kill half way, and drops one that was not checked. */
export async function finishMovingState(job: ChainRestore): Promise<void> {
  const { work, places } = job;
  await rm(join(work, UNCHECKED), { recursive: true, force: true });
  if (!existsSync(join(work, CHECKED))) return;

  await moveAncientData(job, join(work, CHECKED));
  await mergeFolder(join(work, CHECKED), places.datadir);
}

/** Never replaces a file: a person may have put it there. */
async function mergeFolder(from: string, to: string): Promise<void> {
  for (const entry of await readdir(from, { withFileTypes: true })) {
    const source = join(from, entry.name);
    const target = join(to, entry.name);
    if (!existsSync(target)) await rename(source, target);
    else if (entry.isDirectory()) await mergeFolder(source, target);
  }
  await syncFolder(to);
  await rm(from, { recursive: true });
}
