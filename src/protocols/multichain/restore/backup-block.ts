import { readOrElse } from '#core/errors.ts';
import type { NodePorts } from '../../contracts/fetched.ts';
import { checkBlockOnActiveChain, pollBriefly, readBlock, readTip, type Tip } from '../chain.ts';
import type { KeysDocument } from '../document.ts';
import { readHandshakeAddresses } from '../fence/other-nodes.ts';
import type { Risk } from '../health/risks.ts';
import type { WalletRpc } from '../rpc.ts';
import type { MultiChainNode } from '../schema.ts';
import { SetBlockMissing, SetBlocksReplaced } from './errors.ts';

/** Another node of the config that answers. */
export interface Witness {
  readonly name: string;
  readonly rpc: WalletRpc;
}

/**
 * Looks for the backup's last block on the node's chain. `given-up`: it is missing, and `lostBlock` names it.
 * `replaced`: the chain differs only after the backup's settled block. Otherwise rejects with `SetBlockMissing`.
 */
export async function locateBackupBlock(
  node: MultiChainNode,
  rpc: WalletRpc,
  { lastBlock, settledBlock }: KeysDocument,
  { signal }: NodePorts,
): Promise<'present' | 'given-up' | 'replaced'> {
  const isGivenUp = node.lostBlock === lastBlock.hash;
  const checkLastBlock = () => checkBlockOnActiveChain(rpc, lastBlock);
  const status = await pollBriefly(signal, checkLastBlock, (found) => found === 'present' || isGivenUp);
  if (status === 'present') return 'present';
  if (isGivenUp) return 'given-up';
  if (status === 'behind')
    throw new SetBlockMissing(node.name, node.blockchain, lastBlock, (await readTip(rpc)).height);

  if (settledBlock === undefined) throw new SetBlockMissing(node.name, node.blockchain, lastBlock, 'differs');
  if ((await checkBlockOnActiveChain(rpc, settledBlock)) === 'present') return 'replaced';
  throw new SetBlockMissing(node.name, node.blockchain, lastBlock, 'forked');
}

/**
 * Requires a peer that has the node's block in place of the backup's last one, because the node alone may be the one that
 * lost the race. Resolves to a warning about the replaced blocks, or rejects with `SetBlocksReplaced`.
 */
export async function confirmReplacedBlocks(
  node: MultiChainNode,
  rpc: WalletRpc,
  { lastBlock }: KeysDocument,
  peers: readonly Witness[],
): Promise<Risk> {
  const replacement = await readBlock(rpc, lastBlock.height);
  const { identity } = await readHandshakeAddresses(rpc);

  for (const peer of peers) {
    if (
      (await readOrElse(
        () => isConfirmedBy(peer.rpc, replacement, identity),
        // oxlint-disable-next-line ledgerhold/no-dropped-failure -- without a peer’s confirmation, the restore is refused
        () => undefined,
      )) !== true
    )
      continue;
    return {
      text: `the newest blocks of the backup, up to block ${lastBlock.height}, were replaced, and ${peer.name} confirms the chain of ${node.name}`,
      remedy:
        'A transaction that only the old node had is lost. Check the last ones that it sent before the backup, and send any missing one again.',
    };
  }
  throw new SetBlocksReplaced(node.name, lastBlock);
}

/** A replica that takes over may still be listed under `peers`, at another address. It cannot confirm itself. */
async function isConfirmedBy(peer: WalletRpc, block: Tip, ownIdentity: string): Promise<boolean> {
  const { identity } = await readHandshakeAddresses(peer);
  const isSameNode = identity !== '' && identity === ownIdentity;
  return !isSameNode && (await checkBlockOnActiveChain(peer, block)) === 'present';
}
