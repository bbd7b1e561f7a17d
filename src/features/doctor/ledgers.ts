import type { Manifest } from '../../core/sets/manifest.ts';
import type { Vault } from '../../core/vault.ts';
import type { NodeCheck } from '../../protocols/ledger.ts';
import { ledgers } from '../../protocols/ledgers.ts';
import { readManifestsNewestFirst } from '../../vault/sets/newest.ts';
import { haltOf } from '../backup/halts.ts';
import { createNodePorts } from '../shared/ledger-ports.ts';
import { type Check, type Finding, findingsOf } from './check.ts';

/** The checks that ledgers bring for their nodes. */
export const ledgerChecks: readonly Check[] = ledgers.flatMap((ledger) =>
  ledger.keeps === 'sets' ? (ledger.checks ?? []).map((check) => checkOfNodes(ledger.name, check)) : [],
);

function checkOfNodes(ledger: string, { id, title, run }: NodeCheck): Check {
  const runOfNodes: Check['run'] = async ({ nodes, loaded, vault, shell: { clock, signal } }) => {
    const findings: Finding[] = [];
    for (const { node } of nodes.filter((each) => each.node.protocol === ledger)) {
      // The check of stopped nodes says so.
      if ((await haltOf(loaded, node.name)) !== undefined) continue;
      const ports = createNodePorts(loaded, () => clock.now(), signal);
      const newestSet = () => newestReadable(vault, node.name);
      findings.push(...(await findingsOf(() => run(node, { ...ports, newestSet }))));
    }
    return findings;
  };
  return { id, title, run: runOfNodes };
}

export async function newestReadable(vault: Vault, node: string): Promise<Manifest | undefined> {
  for await (const { value } of readManifestsNewestFirst(vault, node)) return value;
  return undefined;
}
