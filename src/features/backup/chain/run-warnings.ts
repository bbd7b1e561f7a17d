import { type ChainManifest, describeValidatorAnswer, type EndEvidence } from '#core/chain/chain.ts';
import { type GenesisCheck, mayFitEarlierVersions, rulesOutRestore } from '#core/chain/genesis-check.ts';
import {
  type Backlog,
  describeBacklog,
  describeReplacedFinalBlocks,
  describeSplit,
  type Replacement,
  SPLIT_REMEDY,
  toReplacement,
} from '#core/chain/observations.ts';
import type { Vault } from '#core/vault.ts';
import { readGenesisCheck } from '#vault/chain/genesis-checks.ts';
import { readAgreement } from '#vault/chain/history.ts';
import { readObservations } from '#vault/chain/observations.ts';
import { findNewestRuleChange } from '#vault/chain/rule-changes.ts';
import { readSealFinding } from '#vault/chain/seal-evidence.ts';
import { findChainStandstill } from '#vault/chain/standstill.ts';

export interface RunWarnings {
  readonly warnings: readonly string[];
  readonly backlog: Backlog | undefined;
  readonly replaced: Replacement | undefined;
}

const UPDATE_GENESIS = 'Make `restore.genesis` the file that the nodes run with now, and back up again';

/** Reads the warnings of a sealed run from the vault, so they are the same for local runs and runs on AWS. */
export async function readRunWarnings(vault: Vault, manifest: ChainManifest): Promise<RunWarnings> {
  const { backlog, replaced: blocks, split } = await readObservations(vault, manifest);
  const replaced = blocks && toReplacement(manifest, blocks);
  const evidence = (await readAgreement(vault, manifest))?.value.evidence;
  const isHeldBack = backlog !== undefined && backlog.causes.length > 0;
  const [finding, genesisCheck] = await Promise.all([
    readSealFinding(vault, manifest),
    readGenesisCheck(vault, manifest.node, { publicKeys: [manifest.signer] }),
  ]);
  const standstill = await findChainStandstill(vault, manifest);
  const warnings = [
    ...(finding === undefined ? [] : [`the blocks are saved, but may not restore: ${finding}. ${UPDATE_GENESIS}`]),
    ...(genesisCheck === undefined ? [] : await describeGenesisCheck(vault, genesisCheck, manifest)),
    ...(replaced === undefined
      ? []
      : [`${describeReplacedFinalBlocks(replaced)}. See docs/runbooks/blocks-replaced.md`]),
    ...(split === undefined ? [] : [`${describeSplit(split)}. ${SPLIT_REMEDY}`]),
    ...(isHeldBack ? [describeBacklog(backlog, manifest.head?.number ?? -1)] : []),
    ...(evidence === undefined ? [] : describeDissentingValidators(evidence)),
    ...(standstill === undefined ? [] : [standstill.text]),
  ];
  return { warnings, backlog, replaced };
}

/** What needs no action is reported only by the backup that has found it. `status` continues to show it. */
async function describeGenesisCheck(vault: Vault, check: GenesisCheck, manifest: ChainManifest): Promise<string[]> {
  const { node, seq, verdict } = check;
  const change = verdict.outcome === 'refused' ? await findNewestRuleChange(vault, node, check) : undefined;
  if (mayFitEarlierVersions(check, change))
    return seq === manifest.seq ? [`${verdict.text}. A restore tries the earlier versions of the genesis`] : [];

  if (rulesOutRestore(verdict)) return [`the blocks are saved, but ${verdict.text}. ${UPDATE_GENESIS}`];
  if (verdict.outcome === 'fits' || seq !== manifest.seq) return [];

  const isCorrected = verdict.outcome !== 'unchecked';
  return [isCorrected ? `${verdict.text}. \`ledgerhold restore plan\` writes a corrected genesis` : verdict.text];
}

/** Describes each validator that did not agree on the end block, which the `agreement` setting tolerated. */
export const describeDissentingValidators = ({ answers, end }: EndEvidence): string[] =>
  answers
    .filter(({ outcome }) => outcome !== 'agrees')
    .map((answer) => `block ${end.number} was agreed without one validator: ${describeValidatorAnswer(answer)}`);
