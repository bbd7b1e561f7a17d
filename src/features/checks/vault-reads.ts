import type { Vault } from '#core/vault.ts';
import { memoize, memoizeFirstCall } from '#io/async/memoize.ts';
import { withRequestLimit } from '#vault/access/request-limit.ts';
import { readOpenFill } from '#vault/catch-up/fill-log.ts';
import { type ListedChainState, readChainState } from '#vault/chain/state.ts';
import { readMembers } from '#vault/members/members.ts';
import { readChainBackupStatus } from '../backup/chain/status.ts';
import { readNodeBackupStatus } from '../backup/node-status.ts';
import { readMembersOverview } from '../members/overview.ts';

export type VaultReads = ReturnType<typeof createVaultReads>;

/** Reads what several checks and the rows of `status` need, each thing once. Make a new one for each pass. */
export function createVaultReads(given: Vault, now: Date, readChain?: (node: string) => Promise<ListedChainState>) {
  const vault = withRequestLimit(given);
  const readState = memoize(readChain ?? ((node: string) => readChainState(vault, node)));
  const readRegistry = memoizeFirstCall(() => readMembers(vault));
  return {
    vault,
    now,
    readNodeStatus: memoize((node: string) => readNodeBackupStatus(vault, node, now)),
    readChainState: readState,
    readChainStatus: memoize((node: string) => readChainBackupStatus(vault, node, now, readState(node))),
    readOpenFill: memoizeFirstCall(() => readOpenFill(vault)),
    readMembers: readRegistry,
    readMembersOverview: memoizeFirstCall(() => readMembersOverview(vault, readRegistry())),
  };
}
