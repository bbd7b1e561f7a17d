import { type ChainManifest, hasBftBlocks } from '#core/chain/chain.ts';
import type { Vault } from '#core/vault.ts';
import { readStoredGenesis } from './genesis.ts';
import { getCanonicalRecords, readAgreement, readHistory } from './history.ts';
import { readObservations } from './observations.ts';
import { type ChainState, readChainState } from './state.ts';

/** Longer than any usual block period. */
const STANDSTILL_MS = 3_600_000;

export interface Standstill {
  readonly text: string;
  /** False without the genesis, which may allow the chain to be idle. */
  readonly isHalted: boolean;
}

/**
 * Whether a run has found a chain without new blocks, although it also makes empty ones. When all configured nodes are
 * stuck at one block, the chain only looks idle, and the run succeeds.
 */
export async function findChainStandstill(
  vault: Vault,
  manifest: ChainManifest,
  readState: (node: string) => Promise<ChainState> = (node) => readChainState(vault, node),
): Promise<Standstill | undefined> {
  const { node, seq, records, sealedAt } = manifest;
  if (records.length > 0) return undefined;
  const state = await readState(node);
  const last =
    state.head?.value.seq === seq ? state.last?.value : getCanonicalRecords(await readHistory(vault, node, seq)).at(-1);
  const since = last?.evidence.answers[0]?.at;
  if (last === undefined || since === undefined) return undefined;
  const idleMs = Date.parse(sealedAt) - Date.parse(since);
  if (idleMs < STANDSTILL_MS) return undefined;
  const genesis = (await readStoredGenesis(vault, node, 'any-signer'))?.value.text;
  if (!hasBftBlocks(last) && !makesEmptyCliqueBlocks(genesis ?? '')) return undefined;
  if (idleMs < STANDSTILL_MS + 1000 * readLongestPeriod(genesis ?? '')) return undefined;
  const evidence = (await readAgreement(vault, manifest))?.value.evidence;
  if (evidence === undefined || (await readObservations(vault, manifest)).backlog !== undefined) return undefined;
  const validators = evidence.answers.filter(({ outcome }) => outcome === 'agrees').map(({ validator }) => validator);
  const cause =
    genesis === undefined
      ? 'The chain may be idle, if its genesis delays those: name that file in `restore.genesis`, so that this can be told'
      : 'The network has halted, or these nodes are cut off and newer blocks are not backed up';
  return {
    text: `no new block since ${since} on ${[evidence.monitor, ...validators].join(', ')}, although this chain also makes empty blocks. ${cause}`,
    isHalted: genesis !== undefined,
  };
}

/** The longest time between blocks that a genesis sets, in any transition. Older Besu writes `xemptyblockperiodseconds`. */
const readLongestPeriod = (genesis: string): number =>
  Math.max(
    0,
    ...Array.from(
      genesis.matchAll(/"(?:(?:x?empty)?blockperiodseconds|period)"\s*:\s*"?(0x[\da-f]+|\d+)/gi),
      ([, seconds]) => Number(seconds),
    ),
  );

/** With a period of 0, or Besu's `createemptyblocks: false`, Clique waits for a transaction. */
const makesEmptyCliqueBlocks = (genesis: string): boolean =>
  /"clique"\s*:/.test(genesis) && readLongestPeriod(genesis) > 0 && !/"createemptyblocks"\s*:\s*"?false/i.test(genesis);
