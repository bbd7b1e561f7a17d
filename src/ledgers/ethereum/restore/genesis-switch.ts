import { lacksResources } from '#io/process/resources.ts';
import { listActivationBlocks } from '#protocols/ethereum/genesis/past-rules.ts';
import { CLIENT_COMMANDS } from '#protocols/ethereum/restore/client-commands.ts';
import { readHeadWithClient } from './check-head.ts';
import { isDatabaseInUse } from './client.ts';
import { discardUnfinishedDatabase, readMark, updateMark } from './datadir.ts';
import { ClientFailed, ImportRefused } from './errors.ts';
import { noteGenesisUse } from './genesis-use.ts';
import type { GenesisVersions } from './genesis-versions.ts';
import { hashGenesisFile, type ImportGenesis } from './import-genesis.ts';
import { applyGenesis, type PreparedImport } from './import-job.ts';

/** Imports the blocks from `first` on, at most up to `limit`. Resolves to the last one that it has imported. */
export type ImportPart = (genesis: ImportGenesis, first: number, limit: number) => Promise<number>;

/** An import that changes its genesis where the client refuses a block. */
export interface SwitchingImport {
  readonly job: PreparedImport;
  readonly versions: GenesisVersions;
  active: ImportGenesis;
  /** Whether the client has refused a block. Until then nothing is noted, and no other version is read. */
  hasSwitched: boolean;
  /** The versions that have failed at the first block that the client lacks. */
  attempts: Attempt[];
  /** The highest block that the client has had. A client that rewinds has made no progress. */
  highest: number;
  /** The import has begun again for this block, so it does not return to the network's genesis before it. */
  keepsUntil: number;
  /** The versions and blocks for which it has begun again. */
  readonly restarts: Set<string>;
  /** A block that has needed a version after its time, unless a later one has shown that the nodes have left it. */
  lateBlock?: number | undefined;
}

interface Attempt {
  readonly genesis: ImportGenesis;
  readonly error: Error;
  /** The client did not take the genesis for its database, so it has not tried the block. */
  readonly isIncompatible?: boolean;
}

/** An interrupted import continues with the version that its database has: the client may refuse any other. */
export async function openSwitchingImport(
  job: PreparedImport,
  versions: GenesisVersions,
  next: number,
): Promise<SwitchingImport> {
  const { genesisUse, genesis: digest } = await readMark(job.places.datadir);
  const hasSwitched = genesisUse !== undefined;

  let active = job.firstGenesis;
  for await (const genesis of hasSwitched && digest !== undefined ? versions.list() : []) {
    if ((await hashGenesisFile(genesis.file)) !== digest) continue;
    active = genesis;
    break;
  }

  if (hasSwitched) await noteGenesisUse(job, active, (genesisUse.at(-1)?.last ?? 0) + 1, next - 1);
  return { job, versions, active, hasSwitched, attempts: [], highest: 0, keepsUntil: -1, restarts: new Set() };
}

/** Brings the client from the block before `first` to `last`. Rejects with `ImportRefused` if no version gets there. */
export async function importRange(
  run: SwitchingImport,
  { first, last }: { readonly first: number; readonly last: number },
  importPart: ImportPart,
): Promise<void> {
  for (let next = first; next <= last;) {
    const limit = Math.min(last, await findLastBlockToImport(run, next));
    const outcome = await importPart(run.active, next, limit).catch((error: unknown) => toFailure(run, error));

    if (typeof outcome === 'number') {
      await noteProgress(run, next, outcome);
      next = outcome + 1;
    } else next = await switchAfterFailure(run, next, outcome);
  }
}

/** The client may also be unable to start with another version. That is a reason to try the next. */
function toFailure({ active }: SwitchingImport, error: unknown): Error {
  if (error instanceof ImportRefused || (active.source === 'stored' && mayBeCausedByGenesis(error))) return error;
  throw error;
}

export const mayBeCausedByGenesis = (error: unknown): error is Error =>
  error instanceof ClientFailed && !lacksResources(error.message) && !isDatabaseInUse(error);

const getBackupEnd = ({ job }: SwitchingImport): number => job.records.at(-1)?.end.number ?? 0;

/**
 * Another version is left as soon as there is a reason to try the network's genesis again: before its forks, which geth
 * and GoQuorum do not accept for a past block, after the version's time, for the backup's newest block, and for a
 * survivor's blocks.
 */
async function findLastBlockToImport(run: SwitchingImport, next: number): Promise<number> {
  const { source, isEquivalent = false, lastBlock = Infinity } = run.active;
  const backupEnd = getBackupEnd(run);
  const isStandIn = source === 'corrected' && !isEquivalent && run.hasSwitched && next <= backupEnd;
  if (source !== 'stored' && !isStandIn) return Infinity;

  const { client, networkGenesis } = run.job;
  const keepsRules = CLIENT_COMMANDS[client].init !== undefined;
  const forks = keepsRules ? listActivationBlocks(await run.versions.readNetworkGenesis()) : [];
  // A database that has taken this version only from block 0 on would not take it back.
  const afterItsTime = run.restarts.size === 0 ? [lastBlock + 1] : [];
  const returns = [...forks, ...afterItsTime, backupEnd].filter((block) => block > run.keepsUntil);

  if (next > backupEnd) {
    await applyGenesis(run.job, networkGenesis.file);
    run.active = networkGenesis;
    return Infinity;
  }

  const isUntried = run.attempts.every(({ genesis }) => genesis !== networkGenesis);
  if (returns.includes(next) && isUntried && (await trySwitch(run, networkGenesis))) return Infinity;

  await applyGenesis(run.job, run.active.file);
  return Math.min(backupEnd, ...returns.filter((block) => block > next).map((block) => block - 1));
}

async function noteProgress(run: SwitchingImport, first: number, last: number): Promise<void> {
  const { job, active, attempts } = run;
  if (run.hasSwitched) await noteGenesisUse(job, active, first, last);
  if (last < Math.max(first, 1) || last <= run.highest) return;

  const wasRefused = attempts.some(({ isIncompatible }) => isIncompatible !== true);
  if (wasRefused) run.lateBlock = first > (active.lastBlock ?? Infinity) ? first : undefined;

  run.attempts = [];
  run.highest = last;
}

/** Resolves to the first block that the client lacks, once it has a version that it has not tried on that block. */
async function switchAfterFailure(run: SwitchingImport, first: number, error: Error): Promise<number> {
  const { job, versions, active } = run;
  if (!run.hasSwitched && !(await hasAlternative(run, first))) throw error;
  run.hasSwitched = true;

  const head = await readHead(run);
  await updateMark(job.places.datadir, { reached: head });
  await noteProgress(run, first, head);
  run.attempts.push({ genesis: active, error });

  // A database that has had a correction may not take the network's genesis any more, so a signed version comes first.
  const block = head + 1;
  for (const candidates of [versions.listWritten(), versions.list()]) {
    if (await switchToUntried(run, candidates, block)) return head === 0 ? 0 : block;
    if (await restartWithIncompatibleVersion(run, block)) return 0;
  }
  throw toFinalError(block, run.attempts);
}

async function switchToUntried(
  run: SwitchingImport,
  candidates: AsyncIterable<ImportGenesis>,
  block: number,
): Promise<boolean> {
  const { job, active } = run;
  const isOfSurvivor = block > getBackupEnd(run);

  for await (const genesis of candidates) {
    const isTried = run.attempts.some((attempt) => attempt.genesis === genesis);
    if (isTried || (isOfSurvivor && genesis.source === 'stored') || !(await trySwitch(run, genesis))) continue;

    const message = `the client refuses block ${block} with ${active.name}, and tries ${genesis.name}`;
    job.report?.({ type: 'progress', message });
    return true;
  }
  return false;
}

async function hasAlternative({ versions, active }: SwitchingImport, first: number): Promise<boolean> {
  if (first === 0 && (await versions.isOfOtherChain())) return false;

  for await (const genesis of versions.list()) if (genesis !== active) return true;
  return false;
}

/** Besu takes its rules from the file at each start, and may not start with those that it has just failed with. */
async function readHead({ job, versions, active }: SwitchingImport): Promise<number> {
  const ask = async ({ file }: ImportGenesis) =>
    (await readHeadWithClient({ ...job, places: { ...job.places, genesis: file } })).number;

  try {
    return await ask(active);
  } catch (error) {
    if (CLIENT_COMMANDS[job.client].init !== undefined || !mayBeCausedByGenesis(error)) throw error;

    for await (const genesis of versions.list()) if (genesis !== active) return await ask(genesis);
    throw error;
  }
}

async function trySwitch(run: SwitchingImport, genesis: ImportGenesis): Promise<boolean> {
  try {
    await applyGenesis(run.job, genesis.file);
  } catch (error) {
    if (!mayBeCausedByGenesis(error)) throw error;
    run.attempts.push({ genesis, error, isIncompatible: true });
    return false;
  }

  run.active = genesis;
  return true;
}

/** GoQuorum lets a database gain transitions, but not lose them. An earlier version then works only from block 0 on. */
async function restartWithIncompatibleVersion(run: SwitchingImport, block: number): Promise<boolean> {
  const { job, restarts } = run;
  const mayHaveServedNode = (await readMark(job.places.datadir)).plan !== undefined;
  if (mayHaveServedNode) return false;

  for (const { genesis, isIncompatible } of run.attempts) {
    const restart = `${block} ${genesis.name}`;
    if (isIncompatible !== true || restarts.has(restart) || block > (genesis.lastBlock ?? -1)) continue;

    const message = `the client takes ${genesis.name} only for a new database, so the import begins again at block 0`;
    job.report?.({ type: 'progress', message });
    await discardUnfinishedDatabase(job);
    await noteGenesisUse(job, genesis, 0, 0);
    await applyGenesis(job, genesis.file);

    restarts.add(restart);
    Object.assign(run, { active: genesis, attempts: [], highest: 0, keepsUntil: block });
    return true;
  }
  return false;
}

/** A version with which the client did not run at all may be the right one, so the backup is not to blame then. */
function toFinalError(block: number, attempts: readonly Attempt[]): Error {
  const reasons = attempts.map(({ genesis, error }) => `with ${genesis.name}, ${error.message}`).join('; ');
  const hasFailedToRun = attempts.some(({ error, isIncompatible }) => error instanceof ClientFailed && !isIncompatible);

  return hasFailedToRun
    ? new ClientFailed(`block ${block} was not imported`, reasons)
    : new ImportRefused(`block ${block} with any genesis`, reasons);
}
