import type { ChainPoint } from '#core/chain/genesis-check.ts';
import { isObject } from '#core/parsing/json.ts';
import { getLowercasedGenesisConfig, normalizeRules, type Rules, toCanonicalConfigText } from '../restore/rules.ts';
import { FIRST_TIMESTAMP, listForks } from '../seals/forks.ts';

/** Settings for finding peers, for the pool of transactions and for making blocks. No import reads them. */
const NOT_FOR_IMPORT = new Set([
  'discovery',
  'bootnodes',
  'checkpoint',
  'requesttimeoutseconds',
  'maxrequesttimeoutseconds',
  'emptyblockperiodseconds',
  'xemptyblockperiodseconds',
  'allowedfutureblocktime',
  'gossipedhistorylimit',
  'messagequeuelimit',
  'duplicatemessagelimit',
  'futuremessageslimit',
  'futuremessagesmaxdistance',
  'miner.gaslimit',
]);

/** Settings that take effect with a fork, and the key that activates it. */
const FORK_OF_SETTING: Readonly<Record<string, string>> = {
  zerobasefee: 'londonblock',
  fixedbasefee: 'londonblock',
  daoforksupport: 'daoforkblock',
  depositcontractaddress: 'praguetime',
  withdrawalrequestcontractaddress: 'praguetime',
  consolidationrequestcontractaddress: 'praguetime',
};

export const END_OF_TIME: ChainPoint = { block: Infinity, time: Infinity };

/**
 * The paths in `config` at which two genesis files differ for the blocks up to `head`. An unknown setting counts as
 * a rule, so the result may name a harmless change.
 */
export function listChangedRules(before: unknown, after: unknown, head: ChainPoint): string[] {
  const earlier = listRules(before, head);
  const later = listRules(after, head);

  const paths = new Set([...earlier.keys(), ...later.keys()]);
  return [...paths].filter((path) => earlier.get(path) !== later.get(path));
}

/** The numbers of the blocks at which a genesis activates a fork or a transition. */
export function listActivationBlocks(genesis: unknown): number[] {
  const collect = (value: unknown, key: string): number[] => {
    if (typeof value === 'number') return key.endsWith('block') ? [value] : [];
    if (typeof value !== 'object' || value === null) return [];
    return Object.entries(value).flatMap(([name, each]) => collect(each, name.toLowerCase()));
  };
  return collect(getLowercasedGenesisConfig(genesis), '');
}

function listRules(genesis: unknown, head: ChainPoint): Map<string, string> {
  const config = getLowercasedGenesisConfig(genesis);
  const rules = new Map<string, string>();

  // Besu, which has a list for each engine, applies a transition by block as soon as a fork by time is active.
  const isTimed = listForks(config).some(({ by, from }) => by === 'time' && from <= head.time);
  const lastBlock = isTimed && isObject(config['transitions']) ? Infinity : head.block;
  const isReached = (position: number) => position <= (position < FIRST_TIMESTAMP ? lastBlock : head.time);

  function add(path: string, value: unknown): void {
    if (isObject(value)) addSection(`${path}.`, normalizeRules(value));
    else if (isTransitionList(value)) for (const entry of value.map(normalizeRules)) addTransition(path, entry);
    else rules.set(path, toCanonicalConfigText(value));
  }

  function addTransition(path: string, { block, ...settings }: Rules): void {
    if (typeof block !== 'number' || isReached(block)) add(`${path}[${toCanonicalConfigText(block)}]`, settings);
  }

  function addSection(prefix: string, section: Rules): void {
    if (isInFuture('startblock', section['startblock'], head)) return;

    for (const [key, value] of Object.entries(section)) {
      const fork = prefix === 'blobschedule.' ? `${key}time` : FORK_OF_SETTING[key];
      const waitsForFork = fork !== undefined && isInFuture(fork, config[fork], head);
      if (!NOT_FOR_IMPORT.has(key) && !waitsForFork && !isInFuture(key, value, head)) add(`${prefix}${key}`, value);
    }
  }

  addSection('', config);
  return rules;
}

const isTransitionList = (value: unknown): value is unknown[] => Array.isArray(value) && value.every(isObject);

function isInFuture(key: string, value: unknown, { block, time }: ChainPoint): boolean {
  if (key.endsWith('block')) return Number(value) > block;
  return key.endsWith('time') && Number(value) > time;
}
