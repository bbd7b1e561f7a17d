import { type GenesisCheck, type GenesisVerdict, mayFitEarlierVersions } from '#core/chain/genesis-check.ts';
import { describeRuleChange, getTestedVersion, type RuleChange } from '#core/chain/rule-change.ts';
import { type CheckFinding, toWarnFinding } from '#core/checks/results.ts';
import type { Evidence } from '#core/evidence/record.ts';
import type { Vault } from '#core/vault.ts';
import { readNewestGenesisCheck } from '../chain/genesis-checks.ts';
import { findNewestRuleChange } from '../chain/rule-changes.ts';
import type { Trust } from '../logs/trust.ts';
import { isDeliveredCopy } from '../members/delivered-copy.ts';
import { findNewestPassedDrill } from '../sets/drills.ts';

export interface GenesisFacts {
  readonly check: GenesisCheck | undefined;
  /** The key of the newest check, if it cannot be used. It may have ruled out a restore. */
  readonly unusableKey?: string | undefined;
  readonly change: RuleChange | undefined;
  /** The same, unless a test from block 0 has passed since. */
  readonly untestedChange: RuleChange | undefined;
}

export async function readGenesisFacts(vault: Vault, node: string, trust: Trust): Promise<GenesisFacts> {
  const { check, unusableKey } = await readNewestGenesisCheck(vault, node, trust);
  const change = await findNewestRuleChange(vault, node, check);

  // A member's copy has no records of tests.
  if (change === undefined || (await isDeliveredCopy(vault)))
    return { check, unusableKey, change, untestedChange: undefined };

  const isTested = getTestedVersion(await findNewestPassedDrill(vault, node, trust)) >= change.version;
  return { check, unusableKey, change, untestedChange: isTested ? undefined : change };
}

/** A restore test that has passed since the check overrules what the headers left in doubt, if it had the same rules. */
export function judgeGenesis(
  { check, change, untestedChange }: GenesisFacts,
  { restores }: Evidence,
): GenesisVerdict | undefined {
  if (check === undefined) return undefined;

  const { verdict, seq } = check;
  const newestTest = restores.findLast((test) => test.seq >= seq);
  if (newestTest?.failure !== undefined) return verdict;

  // Only the client can tell, and the finding about the change asks for that test.
  if (mayFitEarlierVersions(check, change)) return undefined;
  if (newestTest === undefined || untestedChange !== undefined) return verdict;

  if (verdict.outcome === 'unchecked' || verdict.outcome === 'refused') return undefined;
  return verdict.outcome === 'estimated' ? { ...verdict, outcome: 'corrected' } : verdict;
}

/** Why only a restore test can show that the chain restores. */
export function explainNeedOfTest(facts: GenesisFacts, verdict: GenesisVerdict | undefined): string | undefined {
  if (verdict?.outcome === 'estimated') return 'its genesis needs a correction that is not tested';

  const needsVersions = facts.check !== undefined && mayFitEarlierVersions(facts.check, facts.untestedChange);
  return needsVersions ? 'its blocks need an earlier version of the genesis, which is not tested' : undefined;
}

export const adviseOnRefusedGenesis = (node: string): string =>
  `The blocks are intact. Name the genesis that the nodes run with, with all its transitions, as the chain’s genesis, and deploy it if backups run on AWS. Then run \`ledgerhold backup --node ${node}\`. If it is that file already, see docs/protocols/ethereum.md#genesis-and-headers.`;

/** For a chain that can be restored. These raise no alarm. */
export function toGenesisFindings(
  node: string,
  verdict: GenesisVerdict | undefined,
  untestedChange: RuleChange | undefined,
): CheckFinding[] {
  if (untestedChange === undefined)
    return toVerdictFindings(node, verdict, `Run \`ledgerhold restore test --node ${node}\``);

  const test = `Run \`ledgerhold restore test --node ${node} --from-block-0\``;
  const text = `${node}: ${describeRuleChange(untestedChange)}, so a member’s copy may not restore`;
  const changed = toWarnFinding('GENESIS_CHANGE_UNTESTED', text, `${test}, which imports the blocks as a member does.`);
  return [changed, ...toVerdictFindings(node, verdict, test)];
}

function toVerdictFindings(node: string, verdict: GenesisVerdict | undefined, test: string): CheckFinding[] {
  const text = `${node}: ${verdict?.text}`;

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
