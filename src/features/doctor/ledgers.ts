import type { Manifest } from '../../core/sets/manifest.ts';
import type { Vault } from '../../core/vault.ts';
import type { NodeCheck } from '../../protocols/ledger.ts';
import { ledgers } from '../../protocols/ledgers.ts';
import { readManifestsNewestFirst } from '../../vault/sets/newest.ts';
import { haltOf } from '../backup/halts.ts';
import { createNodePorts } from '../shared/ledger-ports.ts';
import { type Check, collectFindings, type Finding } from './check.ts';

/** The ledger-specific checks of all protocols. */
export const ledgerChecks: readonly Check[] = ledgers.flatMap((ledger) =>
  ledger.keeps === 'sets' ? (ledger.checks ?? []).map((check) => createLedgerCheck(ledger.name, check)) : [],
);

function createLedgerCheck(ledger: string, { id, title, run }: NodeCheck): Check {
  const checkNodes: Check['run'] = async (ctx) => {
    const { nodes, vault, clock, signal } = ctx;
    const findings: Finding[] = [];
    for (const { node } of nodes.filter((each) => each.node.protocol === ledger)) {
      // `haltedCheck` reports nodes that a backup has stopped.
      if ((await haltOf(ctx, node.name)) !== undefined) continue;
      const ports = createNodePorts(ctx, () => clock.now(), signal);
      const newestSet = () => newestReadable(vault, node.name);
      findings.push(...(await collectFindings(() => run(node, { ...ports, newestSet }))));
    }
    return findings;
  };
  return { id, title, run: checkNodes };
}

/** Reads the newest manifest of a node that is not damaged. */
export async function newestReadable(vault: Vault, node: string): Promise<Manifest | undefined> {
  for await (const { value } of readManifestsNewestFirst(vault, node)) return value;
  return undefined;
}
