import type { NodeCheck } from '../../protocols/ledger.ts';
import { ledgers } from '../../protocols/ledgers.ts';
import { findErrorIfNodeHalted } from '../backup/halted-nodes.ts';
import { createNodePorts } from '../shared/ledger-ports.ts';
import { readNewestManifest } from '../shared/newest-manifest.ts';
import { type Check, type CheckFinding, catchErrorAsFinding } from './check.ts';

/** The ledger-specific checks of all protocols. */
export const ledgerChecks: readonly Check[] = ledgers.flatMap((ledger) =>
  ledger.keeps === 'sets' ? (ledger.checks ?? []).map((check) => createLedgerCheck(ledger.name, check)) : [],
);

function createLedgerCheck(ledger: string, { id, title, run }: NodeCheck): Check {
  const runCheckOnLedgerNodes: Check['run'] = async (ctx) => {
    const { nodes, vault, clock, signal } = ctx;
    const findings: CheckFinding[] = [];
    for (const { node } of nodes.filter((each) => each.node.protocol === ledger)) {
      // `haltedCheck` reports nodes that a backup has stopped.
      if ((await findErrorIfNodeHalted(ctx, node.name)) !== undefined) continue;
      const ports = createNodePorts(ctx, () => clock.now(), signal);
      const readNewestSet = () => readNewestManifest(vault, node.name);
      findings.push(...(await catchErrorAsFinding(() => run(node, { ...ports, newestSet: readNewestSet }))));
    }
    return findings;
  };
  return { id, title, run: runCheckOnLedgerNodes };
}
