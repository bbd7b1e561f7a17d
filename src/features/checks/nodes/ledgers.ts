import { toSkippedFinding } from '#core/checks/results.ts';
import type { NodeCheck } from '#protocols/contracts/ledger.ts';
import { ledgers } from '#protocols/ledgers.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { findErrorIfNodeHalted } from '../../backup/halted-nodes.ts';
import { createNodePorts, findAppProbe } from '../../shared/ledgers/ledger-ports.ts';
import type { ListedCheck } from '../check.ts';

/** The ledger-specific checks of all protocols. */
export const ledgerChecks: readonly ListedCheck[] = ledgers.flatMap((ledger) =>
  ledger.keeps === 'sets' ? (ledger.checks ?? []).map((check) => createLedgerCheck(ledger.name, check)) : [],
);

function createLedgerCheck(ledger: string, { id, title, isProbe, run }: NodeCheck): ListedCheck {
  return {
    id,
    title,
    needs: isProbe === true ? 'probe' : 'node',
    forEach: ({ protocol }) => protocol === ledger,
    run: async (ctx) => {
      const { nodes, vault, clock, signal } = ctx;
      const node = nodes[0]?.node;
      if (node === undefined) return [];
      // In the words of `haltedCheck`, so that `doctor` shows it once.
      const halt = await findErrorIfNodeHalted(ctx, node.name);
      if (halt !== undefined) return [toSkippedFinding('NODE_HALTED', halt.message, halt.remedy)];
      const ports = createNodePorts(ctx, () => clock.now(), signal);
      return run(node, {
        ...ports,
        probe: findAppProbe(ctx, node),
        newestSet: () => findNewestManifest(vault, node.name),
      });
    },
  };
}
