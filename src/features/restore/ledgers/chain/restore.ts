import { mkdir } from 'node:fs/promises';
import { CHECK_HEAD_STEP } from '../../../../core/chain/recovery-time.ts';
import type { RunStep } from '../../shared/drill-steps.ts';
import { type RestoredHead, verifyHeadWithClient } from './check-head.ts';
import { withTemporaryNodeKey } from './datadir.ts';
import { type BetweenBatches, importBlocks } from './import-blocks.ts';
import { applyGenesis, type ChainRestore, prepareImport } from './import-job.ts';
import { checkPrivateState, type PrivateState } from './private-state.ts';
import { prepareStartingPoint } from './start-point.ts';

export interface RestoredChain {
  readonly head: RestoredHead;
  readonly privateState: PrivateState;
}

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
    const expected = next > job.target.number ? job.target : await importBlocks(job, next, runStep, betweenBatches);
    if (expected === undefined) return undefined;
    const { genesis } = job.places;
    if (job.importGenesis !== genesis)
      await runStep('set the network’s rules', async () => ({
        value: await applyGenesis(job, genesis),
        text: genesis,
      }));
    const privateState = await checkPrivateState(job, runStep);
    const checkHead = async () => {
      const head = await verifyHeadWithClient(job, expected);
      const omission = privateState === 'left-out' ? '; without private state' : '';
      const text = `block ${head.number}, ${head.hash}, state root ${head.stateRoot}, by ${head.client}${omission}`;
      return { value: { head, privateState }, text };
    };
    return runStep(CHECK_HEAD_STEP, checkHead, { kind: 'check' });
  });
}
