import { readChainState } from '../../../../vault/chain/state.ts';
import type { VaultContext } from '../../../shared/context.ts';
import { refuseOptions, warnOfIgnoredOptions } from '../../../shared/usage-error.ts';
import { withDrillFolder } from '../../drill/folder.ts';
import type { CommonTestOptions, DrillRequest } from '../../drill/request.ts';
import { getTestRoot } from '../../drill/run-list.ts';
import type { DrillResult } from '../../drill/steps.ts';
import { drillChain, openStateOptions } from './drill.ts';
import { requireGenesis, resolveClientSettings } from './settings.ts';
import { locateTestedFiles, requireStoredGenesis } from './test-needs.ts';

/** Drills a chain's restore. Unlike a set, a chain needs no protection from retention, which never removes chains. */
export async function testChain(
  ctx: VaultContext,
  request: DrillRequest & { readonly node: string; readonly seq: number | undefined },
  options: CommonTestOptions,
): Promise<DrillResult> {
  const { node, seq } = request;
  const { start, healthy, stay, jobs } = request;
  refuseOptions({ start }, `has no effect: ${node} is a chain, whose restore test starts its client anyway`);
  warnOfIgnoredOptions(ctx, { healthy, stay, jobs }, `${node} is a chain`);
  const readNewestChainRecord = async () => (await readChainState(options.vault, node)).last?.value;
  const { client, ...settings } = await resolveClientSettings(
    ctx,
    { ...request, prefersStored: true },
    node,
    readNewestChainRecord,
  );
  const genesis = settings.storedGenesis === undefined ? requireGenesis(settings) : undefined;
  const needs = [...(options.needs ?? [])];
  if (genesis !== undefined) needs.push(requireStoredGenesis(genesis, request.isFresh === true));
  const { decrypt } = options;
  const chain = { ...(await openStateOptions(ctx, node, decrypt)), client, places: { ...settings, genesis }, needs };
  // The test checks the room itself, once it has read the history.
  return withDrillFolder(ctx, { dir: request.dir, neededBytes: 0 }, async (dir, signal) => {
    // Only a config tells the files in use from those that an earlier key has encrypted.
    const mustOpen = request.identity !== undefined && ctx.findConfig() !== undefined;
    const identity = await locateTestedFiles(ctx, node, { root: getTestRoot({ dir }), decrypt, mustOpen });
    return drillChain(node, { ...options, ...chain, identity, signal, dir, ...(seq !== undefined && { seq }) });
  });
}
