import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { BlockFile } from '#core/chain/chain.ts';
import { getErrorCode, getErrorMessage } from '#core/errors.ts';
import type { ChainRestorePlan } from '#core/restore/chain-plan.ts';
import { getStepLabel } from '#core/sets/drill-step-labels.ts';
import type { RestoredChain } from '#features/restore/contracts/chain.ts';
import type { RunStep } from '#features/restore/shared/drill-steps.ts';
import { PlanOutdated } from '#features/restore/shared/errors.ts';
import { getChainFileKey } from '#vault/layout/layout.ts';
import { assertAncientFolderUsable, claimAncientFolder, releaseAncientFolder } from './ancient-folder.ts';
import { type InstalledClient, requireCompatibleClientBinary } from './compatible-client.ts';
import { findContainerOwner, type Owner } from './container.ts';
import { allowDamageInRestore } from './covered-damage.ts';
import { assertDatadirUsable, forgetEmptiedDatadir, giveFilesToOwner, markRestored, WORK_FOLDER } from './datadir.ts';
import { withDatadirLock } from './datadir-lock.ts';
import { NoRoomForChain } from './errors.ts';
import type { ChainRestore } from './import-job.ts';
import { prepareImportOptions } from './import-options.ts';
import { assertTesseraConfiguredOrWaived } from './private-state.ts';
import { restoreChain } from './restore.ts';
import { explainLackOfRoom } from './room.ts';
import {
  assertChainFilesThawed,
  assertHistoryVerified,
  type HistoryOptions,
  readSoundHistory,
  type ValidHistory,
} from './valid-history.ts';

export interface ChainApplyOptions
  extends HistoryOptions,
    Omit<ChainRestore, 'client' | 'version' | 'work' | 'records'> {
  readonly now: Date;
}

/** The result of `checkChainPlan` for a valid plan. */
export interface CheckedPlan extends InstalledClient {
  /** The files to import. */
  readonly records: readonly BlockFile[];
  /** The number of the vault's newest block, which may have come after the plan. */
  readonly newest: number;
  /** The user of the node's container. */
  readonly owner?: Owner | undefined;
}

/**
 * Checks everything that needs no changes. Rejects with `ClientMissing`, `ClientFailed`, `ClientTooNew`, `DatadirNotEmpty`,
 * `AncientFolderNotEmpty`, `PrivateStateMissing`, `NoRoomForChain`, `PlanOutdated`, `SetNotProven` or `HistoryDamaged`.
 */
export async function checkChainPlan(
  plan: ChainRestorePlan,
  options: ChainApplyOptions,
  verified?: Omit<CheckedPlan, keyof InstalledClient>,
): Promise<CheckedPlan> {
  const { binary, version } = await requireCompatibleClientBinary(plan.client, options.places, options.environment);
  const chain = { ...options, client: plan.client, version };
  // No node runs on the data of a test.
  const owner = chain.isTest === true ? undefined : await findContainerOwner(chain.places.container, chain.environment);
  await assertDatadirUsable(chain, plan);
  await assertAncientFolderUsable(chain);
  if (options.hasTessera) assertTesseraConfiguredOrWaived(chain, `${plan.node} has a Tessera`);
  const planned = verified ?? (await readPlannedRecords(plan, chain));
  const lack = await explainLackOfRoom({ ...chain, ...planned });
  if (lack !== undefined) throw new NoRoomForChain(lack);
  return { binary, version, owner, ...planned };
}

/** Brings the data directory up to the plan's last block. May be repeated. Rejects like `restoreChain`. */
export function applyChainPlan(
  plan: ChainRestorePlan,
  { binary, version, records, owner }: CheckedPlan,
  options: ChainApplyOptions,
): Promise<RestoredChain> {
  const { datadir } = options.places;
  const work = join(datadir, WORK_FOLDER);
  const job = { ...options, places: { ...options.places, binary }, work, client: plan.client, version, records };
  return withDatadirLock(work, async () => {
    try {
      await forgetEmptiedDatadir(datadir);
      await claimAncientFolder(job);
      const { args, environment } = await prepareImportOptions(job);
      const request = { ...job, places: { ...job.places, args }, environment };
      const restored = await restoreChain(request, createReportingStepRunner(options));
      if (restored === undefined) throw new TypeError('a restore that neither failed nor ended');
      await releaseAncientFolder(job);
      await markRestored(datadir, plan, restored.head);
      await rm(work, { recursive: true, force: true });
      return restored;
    } catch (error) {
      throw getErrorCode(error) === 'ENOSPC' ? new NoRoomForChain(`${datadir}: ${getErrorMessage(error)}`) : error;
    } finally {
      await giveFilesToOwner(datadir, options.ancientFolder, owner);
    }
  });
}

/** The plan's files. Rejects if one is no longer part of the chain; newer files do not matter. */
async function readPlannedRecords(
  plan: ChainRestorePlan,
  options: ChainApplyOptions & Pick<ChainRestore, 'version'>,
): Promise<Omit<CheckedPlan, keyof InstalledClient>> {
  const reading = { ...options, ...allowDamageInRestore(plan, options) };
  const history = await readSoundHistory(plan.node, reading, options.now, plan.earlierBranch && plan.seq);
  if (plan.accepted.length === 0) assertHistoryVerified(history);
  const records = history.records.slice(0, plan.files.length);
  if (!doesPlanMatchHistory(plan, history, records)) {
    throw new PlanOutdated(`the history of ${plan.node} has changed`);
  }
  await assertChainFilesThawed(records, reading);
  return { records, newest: history.records.at(-1)?.end.number ?? plan.head.number };
}

function doesPlanMatchHistory(
  { seq, manifest, head, files }: ChainRestorePlan,
  history: ValidHistory,
  records: readonly BlockFile[],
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
const createReportingStepRunner =
  ({ report }: ChainApplyOptions): RunStep =>
  async (name, work) => {
    const label = getStepLabel(name);
    report?.({ type: 'detail', message: label });
    const { value, text } = await work();
    report?.({ type: 'detail', message: `${label}: done, ${text}` });
    return value;
  };
