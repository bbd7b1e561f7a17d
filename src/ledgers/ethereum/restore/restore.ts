import { mkdir } from 'node:fs/promises';
import { CHECK_HEAD_STEP } from '#core/chain/recovery-time.ts';
import type { PrivateState, RestoredChain } from '#features/restore/contracts/chain.ts';
import type { RunStep } from '#features/restore/shared/drill-steps.ts';
import { verifyHeadWithClient } from './check-head.ts';
import { withTemporaryNodeKey } from './datadir.ts';
import { finishWithNetworkGenesis } from './final-genesis.ts';
import { openSwitchingImport } from './genesis-switch.ts';
import { openGenesisVersions } from './genesis-versions.ts';
import { type BetweenBatches, importBlocks } from './import-blocks.ts';
import { applyGenesis, type ChainRestore, prepareImport } from './import-job.ts';
import { checkPrivateState, hasChangedPastRules } from './private-state.ts';
import { prepareStartingPoint } from './start-point.ts';

const PRIVATE_STATE_NOTES: Partial<Record<PrivateState, string>> = {
  'left-out': '; without private state',
  'not-checked': '; private state is not checked',
};

/**
 * Brings a data directory up to the job's last block, and checks the client's head. It starts from what the directory
 * has, from stored state or from the genesis, and keeps the imported blocks if it is interrupted. Rejects with a class
 * of `errors.ts`, `ArtifactDamaged`, or the error of a block.
 */
export async function restoreChain(
  request: ChainRestore,
  runStep: RunStep,
  betweenBatches?: BetweenBatches,
): Promise<RestoredChain | undefined> {
  await mkdir(request.work, { recursive: true });
  const job = await prepareImport(request);
  return withTemporaryNodeKey(job, async () => {
    const next = await prepareStartingPoint(job, runStep);
    if (next === undefined) return undefined;

    const run = await openSwitchingImport(job, openGenesisVersions(job), next);
    const isReady = await runStep(next === 0 ? 'make an empty chain' : 'check the rules', async () => {
      await applyGenesis(job, run.active.file);
      return { value: true, text: job.places.binary };
    });
    if (isReady === undefined) return undefined;

    const expected = next > job.target.number ? job.target : await importBlocks(run, next, runStep, betweenBatches);
    if (expected === undefined) return undefined;

    const outcome = await finishWithNetworkGenesis(run, runStep);
    const found = await checkPrivateState(job, runStep);
    const isInDoubt = found === 'restored' && (outcome.genesisUse !== undefined || (await hasChangedPastRules(job)));
    const privateState = isInDoubt ? 'not-checked' : found;

    const checkHead = async () => {
      const head = await verifyHeadWithClient(job, expected);
      const omission = PRIVATE_STATE_NOTES[privateState] ?? '';
      const text = `block ${head.number}, ${head.hash}, state root ${head.stateRoot}, by ${head.client}${omission}`;
      return { value: { head, privateState, ...outcome }, text };
    };
    return runStep(CHECK_HEAD_STEP, checkHead, { kind: 'check' });
  });
}
