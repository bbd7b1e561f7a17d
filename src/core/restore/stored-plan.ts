import type * as z from 'zod';
import { type PlannedComponent, RestorePlan, type TieTask } from './plan.ts';
import { type ComponentNoticeCode, type PlanNotice } from './plan-notices.ts';

// Release 0.12.0 has stored some facts only as sentences. No other file knows them, and they must never change here.

/** A node's plan as a file or the vault has it. That of 0.12.0 has no `advice` and no `losses`. */
export const StoredRestorePlan = RestorePlan.partial({ advice: true, losses: true });
export type StoredRestorePlan = z.infer<typeof StoredRestorePlan>;

const LOG_END =
  'The end of the log repeats every mistake until then, such as deleted rows. To leave one out, choose an earlier time with --at.';
const SEEN_PEERS = 'it catches up from its surviving peers, so its members are not restored';
const CONFIRMED_PEERS = 'it catches up from peers that you have confirmed, so its members are not restored';
const VERSION_CHANGE_END = 'docs/upgrade-postgres.md';

const TASK_BEGINNINGS: readonly (readonly [TieTask['when'], string])[] = [
  ['swap', 'before the swap of names, '],
  ['start', 'before the start, give it '],
  ['end', 'after the recovery, '],
];

const ADVICE_PATTERNS: Readonly<Record<string, RegExp>> = {
  WAIT_FOR_CATCH_UP: /`[^`]*\brestore check [^`]*--wait\b/,
  RETIRE_OLD_NODE: /^Never start the old node again/,
  HOLD_APPS: /^Let no app submit commands until the node has caught up/,
  REDO_SETTINGS: /^Redo what you changed since the backup: users and synchronizer connections/,
  RESTART_APPS: /^If an app outside the config reads the ledger, restart it/,
  SEND_TEST: /^Send a test transaction \(health\.ping/,
  AFTER_UPGRADE: /^If there was a logical synchronizer upgrade since the backup/,
  ONBOARD_USERS: /^Onboard the users again that were onboarded after the backup/,
};

/** Reads a stored plan into today's type. `toStoredPlan` takes that back, so the plan keeps its digest. */
export function toCurrentPlan(stored: StoredRestorePlan): RestorePlan {
  const { advice, losses, isConverted } = stored;
  if (advice !== undefined && losses !== undefined && isConverted === undefined) return { ...stored, advice, losses };

  // The digest of such a plan does not cover the fields, so only its sentences count.
  const original = omitConvertedFields(stored);
  const plan: RestorePlan = {
    ...original,
    components: original.components.map(convertComponent),
    losses: original.loses.map((message) => ({ code: 'OTHER', message })),
    advice: original.after.map(convertAdvice),
    isConverted: true,
  };
  if (original.components.some(({ notes }) => notes?.includes(LOG_END))) plan.isToLogEnd = true;
  return plan;
}

/** What to write of any kind of plan, and to compute its digest from. Approvals and open recoveries name that digest. */
export const toStoredPlan = (plan: { readonly format: string }): object =>
  isConvertedPlan(plan) ? omitConvertedFields(plan) : plan;

const isConvertedPlan = (plan: object): plan is RestorePlan => 'isConverted' in plan;

function omitConvertedFields(plan: StoredRestorePlan): StoredRestorePlan {
  const { advice: _advice, losses: _losses, isToLogEnd: _isToLogEnd, isConverted: _isConverted, ...original } = plan;
  const components = plan.components.map(
    ({ notices: _notices, peerHelp: _peerHelp, changesVersion: _changesVersion, tasks: _tasks, ...component }) =>
      component,
  );
  return { ...original, components };
}

function convertComponent(stored: PlannedComponent): PlannedComponent {
  const component = { ...stored };
  const sentences = stored.notes ?? [];
  if (sentences.length > 0)
    component.notices = sentences.map((message) => ({ code: findNoticeCode(message), message }));

  if (sentences.includes(SEEN_PEERS)) component.peerHelp = 'seen';
  else if (sentences.includes(CONFIRMED_PEERS)) component.peerHelp = 'confirmed';
  if (sentences.some((sentence) => sentence.endsWith(VERSION_CHANGE_END))) component.changesVersion = true;

  const tasks: TieTask[] = [];
  for (const sentence of sentences)
    for (const [when, beginning] of TASK_BEGINNINGS)
      if (sentence.startsWith(beginning)) tasks.push({ when, text: sentence.slice(beginning.length) });
  if (tasks.length > 0) component.tasks = tasks;

  return component;
}

function findNoticeCode(sentence: string): ComponentNoticeCode | 'OTHER' {
  if (sentence === LOG_END) return 'LOG_END';
  if (sentence === SEEN_PEERS || sentence === CONFIRMED_PEERS) return 'PEER_HELP';
  if (sentence.endsWith(VERSION_CHANGE_END)) return 'VERSION_CHANGE';
  return TASK_BEGINNINGS.some(([, beginning]) => sentence.startsWith(beginning)) ? 'TIE_TASK' : 'OTHER';
}

function convertAdvice(sentence: string): PlanNotice {
  const [code = 'OTHER'] = Object.entries(ADVICE_PATTERNS).find(([, pattern]) => pattern.test(sentence)) ?? [];
  return { code, message: sentence };
}
