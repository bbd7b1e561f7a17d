import type { ChainPoint } from '#core/chain/genesis-check.ts';
import type { Client } from '../clients.ts';
import { getLowercasedGenesisConfig, isNonZeroConfigValue, normalizeRules, type Rules } from '../restore/rules.ts';
import { FIRST_TIMESTAMP, listForks } from '../seals/forks.ts';

/** The rules of a genesis that headers show, as one client reads them when it imports blocks. */
export interface RuleSchedule {
  readonly client: Client;
  /** In the order in which they override each other. The first applies from block 0. */
  readonly stages: readonly Stage[];
  /** Besu: the timestamp of the first fork by time, such as `shanghaiTime`. */
  readonly timeFork?: number | undefined;
  /** The first block that must have a base fee. */
  readonly londonBlock?: number | undefined;
  /** Why the stages may not be what the client reads. Their rules are then not checked. */
  readonly unreadable?: string | undefined;
}

/** An engine's section of the genesis, or a transition, with the rules that it inherits. */
export interface Stage extends StageRules {
  /** The key of the engine's section in `config`. */
  readonly engine: string;
  /** The transition's `block`, as written. Absent for the engine's section. */
  readonly transition?: number;
  /** The keys that the section or the transition sets. */
  readonly keys: readonly string[];
  /** The stage applies from this block or from this time on, whichever comes first. */
  readonly fromBlock?: number | undefined;
  readonly fromTime?: number | undefined;
}

interface StageRules {
  /** The fewest seconds between a block and its parent. */
  readonly period: number;
  /** Besu's experimental period, which replaces `period` unless it is 0. */
  readonly periodMilliseconds: number;
  readonly allowsEmptyBlocks: boolean;
  /** Absent where the headers cannot confirm the rule. */
  readonly paysReward?: boolean | undefined;
  readonly usesContract?: boolean | undefined;
}

const DEFAULT_RULES: StageRules = { period: 1, periodMilliseconds: 0, allowsEmptyBlocks: true };
const BESU_CLIQUE_PERIOD = 15;

/** Undefined for a chain without QBFT, IBFT or Clique, whose headers show none of these rules. */
export function readRuleSchedule(client: Client, genesis: unknown): RuleSchedule | undefined {
  const config = getLowercasedGenesisConfig(genesis);
  const forks = listForks(config);
  const forkTimes = forks.filter(({ by }) => by === 'time').map(({ from }) => from);
  const timeFork = client === 'besu' && forkTimes.length > 0 ? Math.min(...forkTimes) : undefined;

  const stages = client === 'besu' ? listBesuStages(config, timeFork) : listGethStages(client, config);
  if (stages.length === 0) return undefined;

  const hasLondon = client !== 'quorum' && typeof config['londonblock'] === 'number';
  const londonBlock = hasLondon ? Number(config['londonblock']) : undefined;
  const unreadable = explainUnreadable(stages, timeFork);
  if (unreadable !== undefined) return { client, stages: [], londonBlock, unreadable };

  // The DAO fork changes the state in an empty block, as a reward does.
  const hidesReward = 'daoforkblock' in config;
  const checked = hidesReward ? stages.map((stage) => ({ ...stage, paysReward: undefined })) : stages;
  return { client, stages: checked, timeFork, londonBlock };
}

export const findStage = ({ stages }: RuleSchedule, { block, time }: ChainPoint): Stage | undefined =>
  stages.findLast(({ fromBlock = Infinity, fromTime = Infinity }) => block >= fromBlock || time >= fromTime);

/** Whether two schedules have the same rules for all blocks up to `head`. */
export function isSameUpTo(one: RuleSchedule, other: RuleSchedule, head: ChainPoint): boolean {
  const keepPast = (position: number | undefined, end: number) => ((position ?? Infinity) <= end ? position : null);

  const describe = ({ stages, timeFork, londonBlock }: RuleSchedule): string => {
    const past = stages.flatMap(({ fromBlock, fromTime, keys: _, ...rules }) => {
      const start = [keepPast(fromBlock, head.block), keepPast(fromTime, head.time)];
      return start.every((each) => each === null) ? [] : [[start, rules]];
    });
    return JSON.stringify([past, keepPast(timeFork, head.time), keepPast(londonBlock, head.block)]);
  };
  return describe(one) === describe(other);
}

/** Besu has no rule for a period of less than a second. */
export const getPeriod = ({ period, periodMilliseconds }: Stage): number =>
  periodMilliseconds > 0 ? Math.floor(periodMilliseconds / 1000) : period;

/** Whether Besu applies a transition before the block that it names, because of a fork by time. */
export const appliesEarly = ({ transition }: Stage, firstTimedBlock: number | undefined): boolean =>
  transition !== undefined && transition < FIRST_TIMESTAMP && transition > (firstTimedBlock ?? Infinity);

export const nameStage = ({ engine, transition }: Stage): string =>
  transition === undefined ? `\`config.${engine}\`` : `the transition at ${transition}`;

/**
 * Besu sorts forks and transitions into one list by their numbers, and a transition inherits the type of the entry
 * before it (`ProtocolScheduleBuilder`). So a number from the first fork by time on is a timestamp. That fork also
 * takes over all transitions with lower numbers, whether or not the chain has reached their blocks.
 */
function listBesuStages(config: Rules, timeFork: number | undefined): Stage[] {
  const qbftStart = Number(normalizeRules(config['qbft'])['startblock'] ?? 0);
  const first = ['ibft2', 'ibft', 'clique', 'qbft'].find((name) => name in config);
  if (first === undefined) return [];

  const listStages = (engine: string, start: number): Stage[] => {
    const section = normalizeRules(config[engine]);
    const rules = applyEntry(getBesuDefaults(engine), section);
    const stages: Stage[] = [{ ...rules, engine, keys: Object.keys(section), fromBlock: start }];

    for (const entry of sortTransitions(normalizeRules(config['transitions'])[engine])) {
      const transition = readBlock(entry);
      const isTime = transition >= (timeFork ?? Infinity);
      const from = isTime ? { fromTime: transition } : { fromBlock: Math.max(start, transition), fromTime: timeFork };
      stages.push({
        ...applyEntry(stages.at(-1) ?? rules, entry),
        engine,
        transition,
        keys: Object.keys(entry),
        ...from,
      });
    }
    return stages;
  };

  const isMigration = first !== 'qbft' && 'qbft' in config;
  return [...listStages(first, 0), ...(isMigration ? listStages('qbft', qbftStart) : [])];
}

function getBesuDefaults(engine: string): StageRules {
  if (engine === 'clique') return { ...DEFAULT_RULES, period: BESU_CLIQUE_PERIOD };
  // GoQuorum has made the blocks of legacy IBFT.
  if (engine === 'ibft') return DEFAULT_RULES;
  return { ...DEFAULT_RULES, paysReward: false, ...(engine === 'qbft' && { usesContract: false }) };
}

/** geth has only Clique. GoQuorum has one list of transitions for IBFT and QBFT, always by block. */
function listGethStages(client: Client, config: Rules): Stage[] {
  if ('clique' in config) {
    const period = Number(normalizeRules(config['clique'])['period'] ?? 0);
    return [{ ...DEFAULT_RULES, period, engine: 'clique', keys: ['period'], fromBlock: 0 }];
  }
  if (client !== 'quorum') return [];

  const transitions = sortTransitions(config['transitions']);
  const named = transitions.find((entry) => readBlock(entry) === 0 && 'algorithm' in entry)?.['algorithm'];
  const engine = ['istanbul', 'ibft', 'qbft'].find((name) => name in config) ?? named;
  if (typeof engine !== 'string') return [];

  // Without a period in the genesis, the nodes take it from an option, and a restore imports with 1 s.
  const section = engine === 'istanbul' ? {} : normalizeRules(config[engine]);
  const defaults = { ...DEFAULT_RULES, ...(engine.toLowerCase() === 'qbft' && { paysReward: false }) };
  const rules = applyEntry(defaults, pickGoQuorumRules(section));
  const stages: Stage[] = [{ ...rules, engine, keys: Object.keys(section), fromBlock: 0 }];

  for (const entry of transitions) {
    const transition = readBlock(entry);
    const inherited = applyEntry(stages.at(-1) ?? rules, pickGoQuorumRules(entry));
    stages.push({ ...inherited, engine, transition, keys: Object.keys(entry), fromBlock: transition });
  }
  return stages;
}

/** GoQuorum ignores a period of 0. */
const pickGoQuorumRules = ({ blockperiodseconds, blockreward }: Rules): Rules => ({
  blockperiodseconds: isNonZeroConfigValue(blockperiodseconds) ? blockperiodseconds : undefined,
  blockreward,
});

function applyEntry(before: StageRules, entry: Rules): StageRules {
  const { blockperiodseconds, xblockperiodmilliseconds, createemptyblocks, blockreward } = entry;
  const setsReward = before.paysReward !== undefined && blockreward !== undefined;

  return {
    period: Number(blockperiodseconds ?? before.period),
    periodMilliseconds: Number(xblockperiodmilliseconds ?? before.periodMilliseconds),
    allowsEmptyBlocks: typeof createemptyblocks === 'boolean' ? createemptyblocks : before.allowsEmptyBlocks,
    paysReward: setsReward ? isNonZeroConfigValue(blockreward) : before.paysReward,
    usesContract: before.usesContract === undefined ? undefined : (readContractMode(entry) ?? before.usesContract),
  };
}

/** In the engine's section the address selects the contract. A transition needs the mode too. */
function readContractMode({
  block,
  validatorselectionmode: mode,
  validatorcontractaddress,
}: Rules): boolean | undefined {
  if (block === undefined) return validatorcontractaddress !== undefined;
  return typeof mode === 'string' ? mode.toLowerCase() === 'contract' : undefined;
}

const readBlock = ({ block }: Rules): number => (typeof block === 'number' ? block : Number.NaN);

const sortTransitions = (list: unknown): Rules[] =>
  Array.isArray(list) ? list.map(normalizeRules).toSorted((one, other) => readBlock(one) - readBlock(other)) : [];

function explainUnreadable(stages: readonly Stage[], timeFork: number | undefined): string | undefined {
  if (stages.some(({ transition }) => Number.isNaN(transition))) return 'a transition has no number as its `block`';

  const malformed = stages.find((stage) => !Number.isInteger(stage.period + stage.periodMilliseconds));
  if (malformed !== undefined) return `the block period of ${nameStage(malformed)} is not a whole number`;

  const isMigration = new Set(stages.map(({ engine }) => engine)).size > 1;
  return isMigration && timeFork !== undefined ? 'it combines a move to QBFT with a fork by time' : undefined;
}
