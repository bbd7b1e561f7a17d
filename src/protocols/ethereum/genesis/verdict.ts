import {
  type Breach,
  type GenesisCheck,
  type GenesisVerdict,
  HEADER_RULES,
  type HeaderFindings,
  type HeaderRule,
} from '#core/chain/genesis-check.ts';
import { CLIENT_COMMANDS } from '../restore/client-commands.ts';
import { FIRST_TIMESTAMP } from '../seals/forks.ts';
import { type Correction, correctGenesis } from './correct.ts';
import type { GenesisRules } from './rules.ts';
import { appliesEarly, findStage, getPeriod, nameStage, type RuleSchedule, type Stage } from './schedule.ts';

export interface GenesisAssessment {
  readonly verdict: GenesisVerdict;
  readonly correction?: Correction | undefined;
}

/** The keys of a transition that the import ignores, or whose effect the headers or the seals confirm. */
const CHECKED_KEYS = new Set([
  'block',
  'blockperiodseconds',
  'xblockperiodmilliseconds',
  'createemptyblocks',
  'algorithm',
  'epochlength',
  'validators',
  'validatorselectionmode',
  'validatorcontractaddress',
  '2fplus1enabled',
  'miner.gaslimit',
  'emptyblockperiodseconds',
  'xemptyblockperiodseconds',
  'requesttimeoutseconds',
  'maxrequesttimeoutseconds',
]);

/** The keys that change the state. A client applies them at the stated block, as the nodes did, unless it reads a time. */
const STATE_KEYS = new Set([
  'blockreward',
  'miningbeneficiary',
  'beneficiarymode',
  'pertxgaslimit',
  'contractsizelimit',
  'transactionsizelimit',
  'gaspriceenabled',
  'enhancedpermissioningenabled',
  'privacyenhancementsenabled',
  'privacyprecompileenabled',
]);

/** Decides whether the client imports the blocks with this genesis. `findings` must cover all of them. */
export function assessGenesis(
  rules: GenesisRules,
  findings: HeaderFindings,
  earlier?: EarlierCheck,
): GenesisAssessment {
  const { text, schedule } = rules;
  const unchecked = listUnchecked(schedule, findings);
  const [first] = HEADER_RULES.flatMap((rule) => {
    const breach = findings.breaches[rule];
    return breach === undefined ? [] : { rule, breach };
  }).toSorted((one, other) => one.breach.first.block - other.breach.first.block);

  if (first === undefined)
    return { verdict: { outcome: unchecked.length === 0 ? 'fits' : 'unchecked', text: unchecked.join('; ') } };

  const { title } = CLIENT_COMMANDS[schedule.client];
  const reason = describeBreach(first.rule, first.breach, schedule, findings);
  // A block with transactions hides its reward, so the first wrong one may be earlier.
  const orEarlier = first.rule === 'reward' ? ' or an earlier one' : '';
  const refusal = `${title} would refuse to import block ${first.breach.first.block}${orEarlier} with this genesis: ${reason}`;

  const correction = correctGenesis(text, schedule, findings, isPeriodSuspected(rules, findings, earlier));
  if (correction === undefined) return { verdict: { outcome: 'refused', text: refusal } };
  if (correction.isOutdated) {
    const newest = first.breach.busyBlocksSince === 0 ? 'newest blocks with transactions' : 'newest blocks';
    const outdated = `${refusal}. The ${newest} break its rules too, so the nodes run with another genesis`;
    return { verdict: { outcome: 'outdated', text: outdated }, correction };
  }

  const doubts = [...(correction.isEstimated ? [ESTIMATED_REWARD] : []), ...unchecked];
  if (doubts.length === 0) return { verdict: { outcome: 'corrected', text: refusal }, correction };
  return { verdict: { outcome: 'estimated', text: `${refusal}; ${doubts.join('; ')}` }, correction };
}

type EarlierCheck = Pick<GenesisCheck, 'rules' | 'verdict' | 'findings'>;

/** Whether the last breach of the period has raised the alarm already, or has happened while the genesis stayed the same. */
function isPeriodSuspected(
  { digest }: GenesisRules,
  findings: HeaderFindings,
  earlier: EarlierCheck | undefined,
): boolean {
  const last = findings.breaches.period?.last.block;
  if (last === undefined || earlier?.findings === undefined) return false;

  const known = earlier.findings.breaches.period?.last.block;
  if (earlier.verdict.outcome === 'outdated' && known !== undefined && known <= last) return true;
  return earlier.rules === digest && last > (known ?? 0);
}

const ESTIMATED_REWARD = 'the block at which the reward changed is an estimate, because transactions hide it';

function describeBreach(rule: HeaderRule, breach: Breach, schedule: RuleSchedule, findings: HeaderFindings): string {
  const stage = findStage(schedule, breach.first);
  if (rule === 'baseFee' || stage === undefined)
    return `it has no base fee, but \`londonBlock\` is ${schedule.londonBlock}`;

  const describe = (key: string, observed: string, required: string): string => {
    const source = findSource(schedule, stage, key);
    const cause = appliesEarly(source, findings.firstTimedBlock) ? `. ${explainEarlyStart(schedule)}` : '';
    return `${observed}, but ${nameStage(source)} ${required}${cause}`;
  };

  if (rule === 'period') {
    const observed = `it is ${breach.seconds?.first} s newer than its parent`;
    return describe('blockperiodseconds', observed, `sets a block period of ${getPeriod(stage)} s`);
  }
  if (rule === 'emptyBlocks') return describe('createemptyblocks', 'it is empty', 'forbids empty blocks');
  if (rule === 'reward')
    return stage.paysReward === true
      ? describe('blockreward', 'that block paid no reward', 'sets one')
      : describe('blockreward', 'that block paid a reward', 'sets none');
  return stage.usesContract === true
    ? describe('validatorselectionmode', 'it lists its validators', 'selects them by contract')
    : describe('validatorselectionmode', 'it lists no validators', 'selects them by votes');
}

/** The stage from which `stage` inherits a key. */
function findSource({ stages }: RuleSchedule, stage: Stage, key: string): Stage {
  const earlier = stages.slice(0, stages.indexOf(stage) + 1);
  return earlier.findLast(({ keys, transition }) => transition === undefined || keys.includes(key)) ?? stage;
}

const explainEarlyStart = ({ timeFork }: RuleSchedule): string =>
  `Besu applies a transition with a block number as soon as a fork by time, such as Shanghai, is active (here from the time ${timeFork} on)`;

function listUnchecked(schedule: RuleSchedule, findings: HeaderFindings): string[] {
  if (schedule.unreadable !== undefined) return [`the genesis’s transitions are not checked: ${schedule.unreadable}`];

  return schedule.stages.flatMap((stage, index) => {
    if (stage.transition === undefined) return [];

    const unknown = stage.keys.find((key) => !CHECKED_KEYS.has(key) && !STATE_KEYS.has(key));
    if (unknown !== undefined) return `${nameStage(stage)} is not checked: \`${unknown}\` is not a known setting`;

    const start = describeOtherStart(stage, schedule, findings);
    const hidden = findHiddenKey(stage, schedule.stages[index - 1], findings);
    if (start === undefined || hidden === undefined) return [];
    return `${nameStage(stage)} is not checked: headers do not show \`${hidden}\`, and Besu ${start}`;
  });
}

/** Undefined if the client applies the transition where the genesis says. */
function describeOtherStart(stage: Stage, { client }: RuleSchedule, findings: HeaderFindings): string | undefined {
  if (appliesEarly(stage, findings.firstTimedBlock)) return `applies it from block ${findings.firstTimedBlock} on`;

  const isTimeReadAsBlock = client === 'besu' && (stage.fromBlock ?? 0) >= FIRST_TIMESTAMP;
  return isTimeReadAsBlock ? 'reads its time as a block number, because no fork by time precedes it' : undefined;
}

/** Headers show whether there is a reward or a validator contract, but not which one. */
function findHiddenKey(stage: Stage, before: Stage | undefined, { switches }: HeaderFindings): string | undefined {
  // A reward that is switched on or off shows in empty blocks, and its beneficiary changes with it.
  const isRewardSeen = stage.paysReward !== before?.paysReward && switches.reward.length > 0;
  const replacesContract = stage.usesContract === true && before?.usesContract === true;

  return stage.keys.find((key) => {
    if (key === 'validatorcontractaddress') return replacesContract;
    return STATE_KEYS.has(key) && !(isRewardSeen && key !== 'pertxgaslimit');
  });
}

/** For a history whose headers were read only up to the block before `next`. */
export const toPartialVerdict = (next: number): GenesisVerdict => ({
  outcome: 'unchecked',
  text: `the genesis is not checked against the blocks from ${next} on`,
});
