import type { GenesisCheck, GenesisVerdict } from '../../core/chain/genesis-check.ts';
import { type CheckFinding, toWarnFinding } from '../../core/checks/results.ts';
import type { Evidence } from '../../core/evidence/record.ts';

/** A restore test that has passed since the check overrules what the headers left in doubt. */
export function judgeGenesis(check: GenesisCheck | undefined, { restores }: Evidence): GenesisVerdict | undefined {
  if (check === undefined) return undefined;

  const { verdict, seq } = check;
  const newestTest = restores.findLast((test) => test.seq >= seq);
  if (newestTest === undefined || newestTest.failure !== undefined) return verdict;

  if (verdict.outcome === 'unchecked' || verdict.outcome === 'refused') return undefined;
  return verdict.outcome === 'estimated' ? { ...verdict, outcome: 'corrected' } : verdict;
}

export const adviseOnRefusedGenesis = (node: string): string =>
  `The blocks are intact. Name the genesis that the nodes run with, with all its transitions, as the chain’s genesis, and deploy it if backups run on AWS. Then run \`ledgerhold backup --node ${node}\`. If it is that file already, see docs/protocols/ethereum.md#genesis-and-headers.`;

/** For a chain that can be restored. These raise no alarm. */
export function toGenesisFindings(node: string, verdict: GenesisVerdict | undefined): CheckFinding[] {
  const text = `${node}: ${verdict?.text}`;
  const test = `Run \`ledgerhold restore test --node ${node}\``;

  switch (verdict?.outcome) {
    case 'unchecked':
      return [toWarnFinding('GENESIS_NOT_CHECKED', text, `${test}, which checks every rule.`)];
    case 'estimated':
      return [toWarnFinding('GENESIS_CORRECTION_UNTESTED', text, `${test}, which tries a corrected genesis.`)];
    case 'corrected': {
      const remedy = `Run \`ledgerhold restore plan --node ${node}\`, which writes that genesis, and says whether the nodes should switch to it.`;
      return [toWarnFinding('GENESIS_NEEDS_CORRECTION', `${text}. A restore uses a corrected genesis`, remedy)];
    }
    default:
      return [];
  }
}
