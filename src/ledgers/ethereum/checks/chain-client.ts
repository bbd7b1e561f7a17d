import type { EthereumNode } from '#config/nodes.ts';
import { type CheckFinding, toOkFinding, toWarnFinding } from '#core/checks/results.ts';
import type { CheckContext } from '#features/checks/check.ts';
import { sealsWithClique } from '#protocols/ethereum/restore/besu-versions.ts';
import { CONSENSUS_CLIENT_ADVICE, describeConsensusClientGap } from '#protocols/ethereum/restore/proof-of-stake.ts';
import { listStorageHazards } from '#protocols/ethereum/restore/storage-hazards.ts';
import { askClientIfInstalled, describeIncompatibility } from '../restore/compatible-client.ts';
import { resolveProgram } from '../restore/settings.ts';

/** For `doctor`: what a restore needs of the chain's clients, besides the blocks. `genesis` is undefined if unknown. */
export async function checkChainClient(
  ctx: Pick<CheckContext, 'path' | 'childEnv'>,
  node: EthereumNode,
  genesis: unknown,
  clientVersion: string | undefined,
): Promise<CheckFinding[]> {
  const { name, client, restore } = node;
  const findings: CheckFinding[] = [];

  // These two are notes, because a correct setup has them too.
  const gap = describeConsensusClientGap({ client, clientVersion }, genesis);
  if (gap !== undefined) findings.push({ ...toOkFinding(`${name}: ${gap}`), remedy: CONSENSUS_CLIENT_ADVICE });

  // The options of a Compose service are compared with its process.
  const hazards = restore?.container?.service === undefined ? listStorageHazards(client, restore?.args ?? []) : [];
  if (hazards.length > 0)
    findings.push({
      ...toOkFinding(`${name}: the node’s storage options cannot be checked`),
      remedy: hazards.join(' '),
    });

  if (client === 'quorum' || !sealsWithClique(genesis)) return findings;

  const program = resolveProgram(client, restore, ctx.path);
  const { version } = await askClientIfInstalled(client, program, ctx.childEnv);
  const problem = describeIncompatibility(client, genesis, { binary: program.binary, version });
  if (problem === undefined) return findings;

  const text = `${name}: ${problem}`;
  const remedy =
    program.container === undefined
      ? 'Keep that version, and name its program as `restore.binary`.'
      : 'Keep that version, and name its image as `restore.container.image`.';

  // Without a client here, restores run on another machine, which may have the right one.
  return [
    ...findings,
    version === undefined ? { ...toOkFinding(text), remedy } : toWarnFinding('CLIENT_UNSUITABLE', text, remedy),
  ];
}
