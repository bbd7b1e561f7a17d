import {
  type ChainManifest,
  describeValidatorAnswer,
  type EndEvidence,
  hasBftBlocks,
} from '../../../core/chain/chain.ts';
import {
  type Backlog,
  describeBacklog,
  describeReplacedFinalBlocks,
  describeSplit,
  type Replacement,
  SPLIT_REMEDY,
  toReplacement,
} from '../../../core/chain/observations.ts';
import type { Vault } from '../../../core/vault.ts';
import { readStoredGenesis } from '../../../vault/chain/genesis.ts';
import { getCanonicalRecords, readAgreement, readHistory } from '../../../vault/chain/history.ts';
import { readObservations } from '../../../vault/chain/observations.ts';
import { readSealFinding } from '../../../vault/chain/seal-evidence.ts';
import { readChainState } from '../../../vault/chain/state.ts';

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
  const finding = await readSealFinding(vault, manifest);
  const warnings = [
    ...(finding === undefined ? [] : [`the blocks are saved, but may not restore: ${finding}. ${UPDATE_GENESIS}`]),
    ...(replaced === undefined
      ? []
      : [`${describeReplacedFinalBlocks(replaced)}. See docs/runbooks/blocks-replaced.md`]),
    ...(split === undefined ? [] : [`${describeSplit(split)}. ${SPLIT_REMEDY}`]),
    ...(isHeldBack ? [describeBacklog(backlog, manifest.head?.number ?? -1)] : []),
    ...(evidence === undefined ? [] : describeDissentingValidators(evidence)),
    ...(evidence === undefined || backlog !== undefined
      ? []
      : await listStalledChainWarnings(vault, manifest, evidence)),
  ];
  return { warnings, backlog, replaced };
}

/** A chain without new blocks for this long gets a warning. Longer than any usual block period. */
const STANDSTILL_MS = 3_600_000;

/**
 * Warns if a QBFT or IBFT chain has stopped growing. When all configured nodes are stuck at one block, the chain only
 * looks idle. These protocols can really be idle if their genesis delays empty blocks, so the run does not fail.
 */
async function listStalledChainWarnings(
  vault: Vault,
  manifest: ChainManifest,
  evidence: EndEvidence,
): Promise<string[]> {
  if (manifest.records.length > 0) return [];
  const state = await readChainState(vault, manifest.node);
  const last =
    state.head?.value.seq === manifest.seq
      ? state.last?.value
      : getCanonicalRecords(await readHistory(vault, manifest.node, manifest.seq)).at(-1);
  const since = last?.evidence.answers[0]?.at;
  if (last === undefined || since === undefined || !hasBftBlocks(last)) return [];
  const idleMs = Date.parse(manifest.sealedAt) - Date.parse(since);
  if (idleMs < STANDSTILL_MS) return [];
  const genesis = (await readStoredGenesis(vault, manifest.node, 'any-signer'))?.value.text;
  if (idleMs < STANDSTILL_MS + 1000 * readEmptyBlockSeconds(genesis ?? '')) return [];
  const validators = evidence.answers.filter(({ outcome }) => outcome === 'agrees').map(({ validator }) => validator);
  return [
    `no new block since ${since} on ${[evidence.monitor, ...validators].join(', ')}, although QBFT and IBFT also make empty blocks. ${
      genesis === undefined
        ? 'The chain may be idle, if its genesis delays those: name that file in `restore.genesis`, so that this can be told'
        : 'The network has halted, or these nodes are cut off and newer blocks are not backed up'
    }`,
  ];
}

/** The longest time between empty blocks that a genesis sets, in any transition. Older Besu writes an `x` before the name. */
const readEmptyBlockSeconds = (genesis: string): number =>
  Math.max(
    0,
    ...Array.from(genesis.matchAll(/"x?emptyblockperiodseconds"\s*:\s*"?(0x[\da-f]+|\d+)/gi), ([, seconds]) =>
      Number(seconds),
    ),
  );

/** Describes each validator that did not agree on the end block, which the `agreement` setting tolerated. */
export const describeDissentingValidators = ({ answers, end }: EndEvidence): string[] =>
  answers
    .filter(({ outcome }) => outcome !== 'agrees')
    .map((answer) => `block ${end.number} was agreed without one validator: ${describeValidatorAnswer(answer)}`);
