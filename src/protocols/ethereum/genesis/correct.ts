import { type Breach, type ChainPoint, type HeaderFindings, SETTLED_BLOCKS } from '#core/chain/genesis-check.ts';
import { type GenesisEditor, openGenesisEditor } from './editor.ts';
import { MAX_SWITCHES } from './observe.ts';
import { appliesEarly, findStage, nameStage, type RuleSchedule, readRuleSchedule, type Stage } from './schedule.ts';

/** A genesis with the same block 0, whose rules no header breaks. */
export interface Correction {
  readonly text: string;
  /** One clause for each change. */
  readonly changes: readonly string[];
  /** The newest blocks break the original's rules, so the rules for the next block are not known. */
  readonly isOutdated: boolean;
  /** The newest blocks, or the newest with transactions, do not show that the nodes have its rules for new blocks. */
  readonly isUnconfirmed: boolean;
  /** The block at which a reward began or ended is an estimate. */
  readonly isEstimated: boolean;
  /** It has a new transition by time. */
  readonly usesTime: boolean;
  /** The client has no transitions, so the rule is changed for all blocks. */
  readonly isOnlyForImport: boolean;
}

interface Draft extends Omit<Writable<Correction>, 'text' | 'changes'> {
  readonly schedule: RuleSchedule;
  readonly findings: HeaderFindings;
  readonly editor: GenesisEditor;
  readonly isSuspected: boolean;
  readonly changes: string[];
}
type Writable<T> = { -readonly [K in keyof T]: T[K] };

const STAGE_RULES = ['period', 'allowsEmptyBlocks', 'paysReward', 'usesContract'] as const;

/** The keys that move together. The first one switches the rule. */
const SWITCH_KEYS = {
  reward: ['blockreward', 'miningbeneficiary', 'beneficiarymode'],
  contract: ['validatorselectionmode', 'validatorcontractaddress'],
} as const;

/**
 * Changes only the rules of past blocks. Undefined if the headers do not determine a genesis that imports. `isSuspected`:
 * the nodes have broken the period while this genesis was configured, so only blocks with transactions clear it.
 */
export function correctGenesis(
  text: string,
  schedule: RuleSchedule,
  findings: HeaderFindings,
  isSuspected: boolean,
): Correction | undefined {
  const { period, emptyBlocks, reward, contract, baseFee } = findings.breaches;
  if (baseFee !== undefined) return undefined;

  const editor = openGenesisEditor(text, schedule.client === 'besu');
  const flags = {
    isOutdated: false,
    isUnconfirmed: false,
    isEstimated: false,
    usesTime: false,
    isOnlyForImport: false,
  };
  const draft: Draft = { schedule, findings, editor, isSuspected, changes: [], ...flags };

  const isCorrected =
    (period === undefined || shortenPastPeriod(draft, period)) &&
    (emptyBlocks === undefined || allowPastEmptyBlocks(draft, emptyBlocks)) &&
    (reward === undefined || moveSwitches(draft, 'reward')) &&
    (contract === undefined || moveSwitches(draft, 'contract'));
  if (!isCorrected) return undefined;

  const corrected = editor.toText();
  const isOutdated = draft.isOutdated || (!draft.isOnlyForImport && changesNextBlock(draft, corrected));
  const { changes, isUnconfirmed, isEstimated, usesTime, isOnlyForImport } = draft;
  return { text: corrected, changes, isOutdated, isUnconfirmed, isEstimated, usesTime, isOnlyForImport };
}

/** That is so if the nodes have applied a transition before the block that the genesis gives for it. */
function changesNextBlock({ schedule, findings: { cursor } }: Draft, text: string): boolean {
  const corrected = readRuleSchedule(schedule.client, JSON.parse(text));
  if (cursor === undefined || corrected === undefined) return true;

  const next = { block: cursor.block + 1, time: cursor.time + 1 };
  const before = findStage(schedule, next);
  const after = findStage(corrected, next);
  return STAGE_RULES.some((rule) => before?.[rule] !== after?.[rule]);
}

/** A period is only a lower bound, so the shortest one that the headers show admits all past blocks. */
function shortenPastPeriod(draft: Draft, breach: Breach): boolean {
  const { schedule } = draft;
  const fewest = breach.seconds?.fewest ?? 0;
  const hasTransitions = schedule.client === 'besu' || schedule.stages[0]?.engine !== 'clique';
  const stages = listStagesUpTo(schedule, breach.last);
  if (fewest < (hasTransitions ? 1 : 0) || stages.some(({ periodMilliseconds }) => periodMilliseconds > 0))
    return false;

  draft.isOnlyForImport = !hasTransitions;
  const key = hasTransitions ? 'blockperiodseconds' : 'period';
  relaxPastRule(draft, breach, key, ({ period }) => [period, Math.min(period, fewest)]);
  return true;
}

function allowPastEmptyBlocks(draft: Draft, breach: Breach): boolean {
  relaxPastRule(draft, breach, 'createemptyblocks', ({ allowsEmptyBlocks }) => [allowsEmptyBlocks, true]);
  return true;
}

/** Gives each stage up to the breach its relaxed value. A new transition then restores the original one. */
function relaxPastRule(
  draft: Draft,
  { last, seconds, busyBlocksSince = 0 }: Breach,
  key: string,
  readValues: (stage: Stage) => readonly [original: unknown, relaxed: unknown],
): void {
  const { schedule, findings, editor, changes } = draft;
  const stages = listStagesUpTo(schedule, last);

  let inherited: unknown;
  for (const stage of stages) {
    const [original, relaxed] = readValues(stage);
    const isSection = stage.transition === undefined;
    if (original !== relaxed && (isSection || stage.keys.includes(key))) {
      const isRedundant = !isSection && relaxed === inherited;
      editor.set(stage, key, isRedundant ? undefined : relaxed);
      const change = isRedundant ? 'is removed from' : `is ${String(relaxed)} instead of ${String(original)} in`;
      changes.push(`\`${key}\` ${change} ${nameStage(stage)}`);
    }
    inherited = relaxed;
  }

  const current = stages.at(-1);
  if (current === undefined) return;

  // A transition that applies early explains the newest blocks too: the nodes have not been restarted with it yet.
  const isExplained = stages.some((stage) => stage.keys.includes(key) && appliesEarly(stage, findings.firstTimedBlock));
  const isRecent = (findings.cursor?.block ?? 0) - last.block < SETTLED_BLOCKS;
  const lacksBusyBlocks = seconds !== undefined && busyBlocksSince < SETTLED_BLOCKS;
  draft.isUnconfirmed ||= isRecent || lacksBusyBlocks;

  const isSettled = isExplained || !(isRecent || (lacksBusyBlocks && draft.isSuspected));
  if (!isSettled) draft.isOutdated = true;
  else if (!draft.isOnlyForImport) addTransitionAfter(draft, current, last, { [key]: readValues(current)[0] });
}

/** Moves each transition that switches a rule to the block at which the headers show that switch. */
function moveSwitches(draft: Draft, rule: keyof typeof SWITCH_KEYS): boolean {
  const { schedule, findings, editor, changes } = draft;
  const keys = SWITCH_KEYS[rule];
  const isOn = (stage: Stage | undefined) => (rule === 'reward' ? stage?.paysReward : stage?.usesContract);
  const [initial, ...observed] = findings.switches[rule];
  const { cursor } = findings;
  if (cursor === undefined || observed.length + 1 >= MAX_SWITCHES) return false;

  const reached = listStagesUpTo(schedule, cursor).length;
  const [section, ...transitions] = schedule.stages;
  const setters = transitions.filter((stage) => keys.some((key) => stage.keys.includes(key)));
  const reachedSetters = setters.filter((stage) => schedule.stages.indexOf(stage) < reached);
  if (initial === undefined || initial.on !== isOn(section)) return false;

  // The nodes have not applied the last transition, so it can begin after the newest block at the earliest.
  if (reachedSetters.length === observed.length + 1) {
    observed.push({ on: !(observed.at(-1) ?? initial).on, after: cursor, isExact: cursor.pause === undefined });
    draft.isOutdated = true;
  }
  if (reachedSetters.length > observed.length) return false;

  for (const [index, { on, after, isExact }] of observed.entries()) {
    const stage = setters[index];
    // Besu applies the validators of a return to block headers by block number only, so that cannot be moved.
    if (stage?.transition === undefined || isOn(stage) !== on || (rule === 'contract' && !on)) return false;

    const moved = keys.filter((key) => stage.keys.includes(key));
    const values = Object.fromEntries(moved.map((key) => [key, editor.get(stage, key)]));
    for (const key of moved) editor.set(stage, key, undefined);
    changes.push(`\`${keys[0]}\` is removed from ${nameStage(stage)}`);
    addTransitionAfter(draft, stage, after, values);
    draft.isEstimated ||= !isExact;
  }
  return true;
}

function addTransitionAfter(draft: Draft, { engine }: Stage, after: ChainPoint, values: Record<string, unknown>): void {
  const usesTime = after.time >= (draft.schedule.timeFork ?? Infinity);
  const position = (usesTime ? after.time : after.block) + 1;
  draft.editor.addTransition(engine, position, values);
  draft.usesTime ||= usesTime;

  const settings = Object.entries(values).map(([key, value]) => `\`${key}\` to ${JSON.stringify(value)}`);
  const place = usesTime ? `the time ${position} (from block ${after.block + 1} on)` : `block ${position}`;
  draft.changes.push(`a transition at ${place} sets ${settings.join(' and ')}`);
}

function listStagesUpTo(schedule: RuleSchedule, point: ChainPoint): readonly Stage[] {
  const stage = findStage(schedule, point);
  return stage === undefined ? [] : schedule.stages.slice(0, schedule.stages.indexOf(stage) + 1);
}
