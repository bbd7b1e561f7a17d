import { readChainState } from '../../../../vault/chain/state.ts';
import type { VaultContext } from '../../../shared/context.ts';
import { refuseOptions, warnOfIgnoredOptions } from '../../../shared/usage-error.ts';
import type { CommonTestOptions, DrillRequest } from '../../contracts/drill-request.ts';
import { withDrillFolder } from '../../shared/drill-folder.ts';
import type { DrillResult } from '../../shared/drill-steps.ts';
import { drillChain, openStateOptions } from './drill.ts';
import { resolveClientSettings } from './settings.ts';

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
  const given = { mustOpen: request.identity !== undefined, isGenesisGiven: request.genesis !== undefined };
  const chain = {
    ...(await openStateOptions(ctx, node, options.decrypt, request.recipient)),
    ...given,
    client,
    places: settings,
  };
  // The test checks the room itself, once it has read the history.
  return withDrillFolder(ctx, { dir: request.dir, neededBytes: 0 }, (dir, signal) =>
    drillChain(node, { ...options, ...chain, signal, dir, ...(seq !== undefined && { seq }) }),
  );
}
