import type { Client } from '../clients.ts';
import { restoreGenesis } from './genesis.ts';
import { isSet, type Rules, readGenesisRules, readRules, readTransitions } from './rules.ts';

/** How the blocks of a chain get into its client. */
export type ImportMethod =
  /** By its command `import`. With `genesis`: under that one, and the network's own is set afterwards. */
  | { readonly kind: 'offline'; readonly genesis?: unknown }
  /** By `admin_importChain` into a running node without peers. `why` completes "because". */
  | { readonly kind: 'running'; readonly why: string };

/** GoQuorum's command `import` has no node behind it, and ignores `--istanbul.blockperiod`. Other clients' takes all. */
export function chooseImportMethod(client: Client, genesis: unknown): ImportMethod {
  if (client !== 'quorum') return { kind: 'offline' };
  const rules = readGenesisRules(genesis);
  const running = (why: string): ImportMethod => ({ kind: 'running', why });
  const source = findValidatorSource(genesis);
  if (source !== undefined) return running(`a ${source} names the validators`);
  if (!hasEngine(rules) && hasEngineTransition(rules)) return running('only a transition names the consensus');
  const legacy = restoreGenesis(genesis);
  const changed = legacy.changed ? legacy.genesis : addBlockPeriod(genesis);
  if (changed === undefined) return { kind: 'offline' };
  // A second `init` is refused if it drops a past transition, or if one has `2FPlus1Enabled` (`params/config.go`).
  return readTransitions(readGenesisRules(changed)).length > 0
    ? running('the genesis has no block period, and the rules change at a block')
    : { kind: 'offline', genesis: changed };
}

/** GoQuorum stores its validators only at every so many blocks, and after a start follows the votes from there. */
export const CHECKPOINT_BLOCKS = 1024;

/** What changes GoQuorum's validators other than by votes in blocks, if anything. */
export function findValidatorSource(genesis: unknown): 'contract' | 'transition' | undefined {
  const rules = readGenesisRules(genesis);
  const transitions = readTransitions(rules);
  const sections = [rules['qbft'], rules['ibft'], ...transitions].map(readRules);
  if (sections.some(({ validatorcontractaddress }) => isSet(validatorcontractaddress))) return 'contract';
  return transitions.some(({ validators }) => isSet(validators)) ? 'transition' : undefined;
}

/** Undefined if the engine has a period. Without one, the nodes have it as an option, and `import` expects 5 s. */
function addBlockPeriod(genesis: unknown): unknown {
  const rules = readGenesisRules(genesis);
  const name = ['ibft', 'qbft'].find((each) => each in rules);
  const engine = readRules(rules[name ?? '']);
  if (name === undefined || isSet(engine['blockperiodseconds'])) return undefined;
  return { ...(genesis as object), config: { ...rules, [name]: { ...engine, blockperiodseconds: 1 } } };
}

/** The genesis of a Raft network names no consensus: the option `--raft` does. */
export function isRaft(client: Client, genesis: unknown): boolean {
  const rules = readGenesisRules(genesis);
  return client === 'quorum' && !hasEngine(rules) && !hasEngineTransition(rules);
}

const hasEngine = (rules: Rules): boolean => ['clique', 'istanbul', 'ibft', 'qbft'].some((name) => name in rules);

const hasEngineTransition = (rules: Rules): boolean =>
  readTransitions(rules).some(({ block, algorithm }) => block === 0 && isSet(algorithm));
