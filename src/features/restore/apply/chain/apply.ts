import { mkdir, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { isNativeError } from 'node:util/types';
import type { ChainRecord } from '../../../../core/chain/chain.ts';
import type { ChainRestorePlan } from '../../../../core/restore/chain-plan.ts';
import { CLIENT_COMMANDS, type ClientPaths } from '../../../../protocols/ethereum/restore/client-commands.ts';
import { getChainFileKey } from '../../../../vault/layout.ts';
import { PlanOutdated } from '../errors.ts';
import { ClientFailed, DatadirNotEmpty } from './errors.ts';
import { fitClient } from './fit-client.ts';
import {
  assertTesseraLink,
  type ChainRestore,
  type RestoreAttempt,
  type RestoredChain,
  restoreChain,
} from './restore.ts';
import { type HistoryProof, refuseDoubt, type SoundHistory, soundHistory } from './sound-history.ts';

export interface ChainApplyOptions extends HistoryProof, Pick<ChainRestore, 'hasTessera' | 'acceptsNoPrivateState'> {
  readonly places: ClientPaths;
  /** The environment of the client's programs. */
  readonly environment: NodeJS.ProcessEnv;
  readonly onStep?: (text: string) => void;
  readonly batchBytes?: number;
}

/** A plan that `checkChainPlan` has passed. */
export interface CheckedPlan {
  readonly binary: string;
  /** The files to import. */
  readonly records: readonly ChainRecord[];
  /** The number of the vault's newest block, which may have come after the plan. */
  readonly newest: number;
}

/**
 * Checks everything that needs no changes. Rejects with `ClientMissing`, `ClientTooNew`, `DatadirNotEmpty`,
 * `PrivateStateMissing`, `PlanOutdated`, `SetNotProven` or `HistoryDamaged`.
 */
export async function checkChainPlan(plan: ChainRestorePlan, options: ChainApplyOptions): Promise<CheckedPlan> {
  const binary = await fitClient(plan.client, options.places, options.environment);
  if ((await contentsOf(options.places.datadir)).length > 0) throw new DatadirNotEmpty(options.places.datadir);
  if (options.hasTessera) assertTesseraLink({ ...options, client: plan.client }, `${plan.node} has a Tessera`);
  return { binary, ...(await plannedRecords(plan, options)) };
}

/**
 * Imports the plan's blocks into a new or empty data directory, and checks the head. After a failure the directory is empty
 * again. Rejects like `restoreChain`.
 */
export async function applyChainPlan(
  { client }: ChainRestorePlan,
  { binary, records }: CheckedPlan,
  options: ChainApplyOptions,
): Promise<RestoredChain> {
  const { datadir } = options.places;
  const work = join(datadir, WORK);
  await claim(datadir, work);
  try {
    const restored = await restoreChain(
      { ...options, places: { ...options.places, binary }, work, client, records },
      showingSteps(options.onStep ?? (() => {})),
    );
    if (restored === undefined) throw new TypeError('a restore that neither failed nor ended');
    await rm(work, { recursive: true, force: true });
    // The client has generated a node key, which could be mistaken for the node's own.
    await rm(join(datadir, CLIENT_COMMANDS[client].nodeKey), { force: true });
    return restored;
  } catch (error) {
    await emptied(datadir);
    throw error;
  }
}

/** A folder for temporary files, on the disk of the chain: it has room for a batch of blocks. */
const WORK = '.ledgerhold-restore';

/** New file systems have this folder, so it does not count as content. */
const NO_CONTENT = ['lost+found'];

/** Empty if there is no folder yet. Rejects with `DatadirNotEmpty` if `folder` is a file. */
async function contentsOf(folder: string): Promise<string[]> {
  try {
    return (await readdir(folder)).filter((name) => !NO_CONTENT.includes(name));
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return [];
    if (codeOf(error) === 'ENOTDIR') throw new DatadirNotEmpty(folder);
    throw new ClientFailed(`${folder} cannot be read`, codeOf(error) ?? String(error));
  }
}

/** If several restores start at the same time, only one continues. */
async function claim(datadir: string, work: string): Promise<void> {
  try {
    // Not recursive: on a file system that allows no new folders, Node would try for ever.
    await mkdir(datadir, { mode: 0o700 }).catch((error) => {
      if (codeOf(error) !== 'EEXIST') throw error;
    });
    await mkdir(work, { mode: 0o700 });
  } catch (error) {
    if (codeOf(error) === 'EEXIST') throw new DatadirNotEmpty(datadir);
    throw new ClientFailed(`${datadir} cannot be created`, codeOf(error) ?? String(error));
  }
}

const codeOf = (error: unknown): string | undefined =>
  isNativeError(error) && 'code' in error && typeof error.code === 'string' ? error.code : undefined;

async function emptied(folder: string): Promise<void> {
  for (const name of await contentsOf(folder)) await rm(join(folder, name), { recursive: true, force: true });
}

/** The plan's files. Rejects if one is no longer part of the chain; newer files do not matter. */
async function plannedRecords(plan: ChainRestorePlan, options: HistoryProof): Promise<Omit<CheckedPlan, 'binary'>> {
  const history = await soundHistory(plan.node, options, plan.earlierBranch && plan.seq);
  if (plan.accepted.length === 0) refuseDoubt(history);
  const records = history.records.slice(0, plan.files.length);
  if (!samePlan(plan, history, records)) {
    throw new PlanOutdated(`the history of ${plan.node} has changed`);
  }
  return { records, newest: history.records.at(-1)?.end.number ?? plan.head.number };
}

function samePlan(
  { seq, manifest, head, files }: ChainRestorePlan,
  history: SoundHistory,
  records: readonly ChainRecord[],
) {
  const { value, sha256 } = history.head;
  if (value.seq < seq || (value.seq === seq && sha256 !== manifest)) return false;
  const end = records.at(-1)?.end;
  const same = files.every(({ key, file }, n) => {
    const record = records[n];
    return (
      record !== undefined &&
      getChainFileKey(record.node, record.file.name) === key &&
      record.file.sha256 === file.sha256
    );
  });
  return same && end?.number === head.number && end.hash === head.hash;
}

/** Reports each step when it begins and ends. The first failure ends the restore. */
const showingSteps =
  (tell: (text: string) => void): RestoreAttempt =>
  async (name, work) => {
    tell(name);
    const { value, text } = await work();
    tell(`${name}: done, ${text}`);
    return value;
  };
