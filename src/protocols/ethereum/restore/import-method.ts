import type { Client } from '../clients.ts';
import { convertLegacyIstanbulGenesisForImport } from './genesis.ts';
import {
  getLowercasedGenesisConfig,
  isNonZeroConfigValue,
  normalizeRules,
  type Rules,
  readTransitions,
} from './rules.ts';

/** How the blocks of a chain get into its client. */
export type ImportMethod =
  /**
   * Uses the client's `import` command. If `genesis` is set, imports under it and sets the network's own afterwards.
   */
  | { readonly kind: 'offline'; readonly genesis?: unknown }
  /** Uses `admin_importChain` on a running node without peers. `why` is a clause that follows "because". */
  | { readonly kind: 'running'; readonly why: string };

/**
 * GoQuorum's `import` command runs without a full node and ignores `--istanbul.blockperiod`, so some chains need
 * another method. The other clients can import any chain offline.
 */
export function chooseImportMethod(client: Client, genesis: unknown): ImportMethod {
  if (client !== 'quorum') return { kind: 'offline' };
  const rules = getLowercasedGenesisConfig(genesis);
  const toLiveImport = (why: string): ImportMethod => ({ kind: 'running', why });
  const source = detectNonVotingValidatorSource(genesis);
  if (source !== undefined) return toLiveImport(`a ${source} names the validators`);
  if (!hasEngine(rules) && hasEngineTransitionAtBlockZero(rules))
    return toLiveImport('only a transition names the consensus');
  const legacy = convertLegacyIstanbulGenesisForImport(genesis);
  const changed = legacy.changed ? legacy.genesis : addOneSecondBlockPeriodIfMissing(genesis);
  if (changed === undefined) return { kind: 'offline' };
  // An offline import would need a second `geth init` to put the original genesis back. GoQuorum refuses that if it
  // drops a past transition, or if one has `2FPlus1Enabled` (`params/config.go`).
  return readTransitions(getLowercasedGenesisConfig(changed)).length > 0
    ? toLiveImport('the genesis has no block period, and the rules change at a block')
    : { kind: 'offline', genesis: changed };
}

/** GoQuorum stores its validator set only at this interval, and replays the votes from there after a restart. */
export const CHECKPOINT_BLOCKS = 1024;

/** Returns what changes GoQuorum's validators besides votes in blocks, or undefined if nothing does. */
export function detectNonVotingValidatorSource(genesis: unknown): 'contract' | 'transition' | undefined {
  const rules = getLowercasedGenesisConfig(genesis);
  const transitions = readTransitions(rules);
  const sections = [rules['qbft'], rules['ibft'], ...transitions].map(normalizeRules);
  if (sections.some(({ validatorcontractaddress }) => isNonZeroConfigValue(validatorcontractaddress)))
    return 'contract';
  return transitions.some(({ validators }) => isNonZeroConfigValue(validators)) ? 'transition' : undefined;
}

/**
 * Sets a 1 s block period, because `import` assumes 5 s when the nodes get their period from a command-line option.
 * Returns undefined if the genesis already has a period.
 */
function addOneSecondBlockPeriodIfMissing(genesis: unknown): unknown {
  const rules = getLowercasedGenesisConfig(genesis);
  const name = ['ibft', 'qbft'].find((each) => each in rules);
  const engine = normalizeRules(rules[name ?? '']);
  if (name === undefined || isNonZeroConfigValue(engine['blockperiodseconds'])) return undefined;
  return { ...(genesis as object), config: { ...rules, [name]: { ...engine, blockperiodseconds: 1 } } };
}

/** The genesis of a Raft network names no consensus: the option `--raft` does. */
export function isQuorumWithoutConsensusEngine(client: Client, genesis: unknown): boolean {
  const rules = getLowercasedGenesisConfig(genesis);
  return client === 'quorum' && !hasEngine(rules) && !hasEngineTransitionAtBlockZero(rules);
}

const hasEngine = (rules: Rules): boolean => ['clique', 'istanbul', 'ibft', 'qbft'].some((name) => name in rules);

const hasEngineTransitionAtBlockZero = (rules: Rules): boolean =>
  readTransitions(rules).some(({ block, algorithm }) => block === 0 && isNonZeroConfigValue(algorithm));
