import { describeNoWritesEvidence } from '#core/replication/failover.ts';
import type { FailoverPlan } from '#core/replication/failover-plan.ts';
import type { Reading } from '#core/sets/positions.ts';
import { formatCounter } from '#core/text/format-counter.ts';
import type { FailoverResult } from '#features/restore/failover/failover.ts';
import { type OrdererProblem, selectHangs } from '#features/restore/shared/orderer-problems.ts';
import {
  describeStepsForOutsideMembers,
  describeWait,
  OUTSIDE_MEMBERS_TITLE,
} from '#features/restore/shared/wording.ts';
import { formatTable } from '#features/shared/format.ts';
import { CANNOT_START_GUIDE } from '#protocols/canton/orderer/messages.ts';
import type { RenderAdvice } from '../../command.ts';
import { formatBulletSectionIfAny, formatCommandSectionIfAny } from './steps.ts';

const WAIT_FOR_OLD_SERVERS = [
  '',
  'Promote nothing yet. If the old servers can come back with their data, nothing is lost: wait for them.',
  'If another standby has more of what is missing, name it in the config, and run this again.',
];

/** The problems that do not keep a network from starting. */
export const formatOrdererWarnings = (problems: readonly OrdererProblem[]): string[] =>
  formatBulletSectionIfAny(
    'Warning:',
    problems.filter(({ kind }) => kind !== 'cannot-start').map(({ text }) => text),
  );

export function formatFailoverPlan(
  { status, plan, assessment, orderers, file, check, repair }: FailoverResult,
  render: RenderAdvice,
): string[] {
  const { forks, open, compared: comparedCount } = assessment;
  const lines = [
    `Failover of ${plan.network} to the standbys`,
    ...formatTable(
      plan.moves.map(({ id, to, gone, reading }) => [
        `  ${id}`,
        to,
        formatPosition(reading),
        describeNoWritesEvidence(gone),
      ]),
    ),
    ...formatBulletSectionIfAny(
      'The network would fork:',
      forks.map(({ text }) => text),
    ),
    ...formatBulletSectionIfAny(
      'A sequencer would never deliver a block:',
      selectHangs(orderers).map(({ text }) => text),
    ),
    ...formatOrdererWarnings(orderers),
    ...formatBulletSectionIfAny(
      'Not ready:',
      open.map(({ id, text, remedy }) => `${id}: ${text}. ${render(remedy)}`),
    ),
  ];
  if (file !== null)
    return [
      ...lines,
      ...formatPromotionSteps(plan, comparedCount, check, render),
      '',
      render('To have these steps carried out, give the plan to `ledgerhold restore run`.'),
      `Written to ${file}. Nothing has been changed.`,
    ];
  if (status === 'cannot-start')
    return [
      ...lines,
      ...WAIT_FOR_OLD_SERVERS,
      'If neither is possible, give the lost databases empty servers in the config, and restore them:',
      `  ${repair}`,
      `See ${CANNOT_START_GUIDE}. To promote the standbys anyway, add --ignore-orderer. Nothing has been changed.`,
    ];
  if (open.length > 0 || repair === undefined) return [...lines, '', 'Promote nothing yet. Nothing has been changed.'];
  return [
    ...lines,
    ...WAIT_FOR_OLD_SERVERS,
    ...formatCommandSectionIfAny(
      'If neither is possible, promote only these, and write their addresses into the config:',
      plan.promote,
    ),
    ...formatRestoreCheckInstruction(check),
    ...formatBulletSectionIfAny(`${OUTSIDE_MEMBERS_TITLE}:`, describeStepsForOutsideMembers(plan.outside)),
    '',
    'Then restore what is ahead from a backup that fits:',
    `  ${repair}`,
    ...formatLastSteps(plan, check),
  ];
}

/**
 * Tells the operator to run `restore check`, which also records in the vault which ledger events the failover lost.
 * Without that record, a later restore plan could choose a set that still contains those events.
 */
const formatRestoreCheckInstruction = (checkCommand: string | undefined): string[] =>
  checkCommand === undefined
    ? []
    : ['', 'Then compare all positions again, and record in the vault which events are undone:', `  ${checkCommand}`];

export const AFTER_FAILOVER = 'An asynchronous standby may lack the last commits:';

/** Formats a failover's last steps: what to wait for before submitting commands, and the effects of lost commits. */
const formatLastSteps = ({ waits = [], after = [] }: FailoverPlan, checkCommand: string | undefined): string[] => [
  ...formatBulletSectionIfAny(
    'Keep applications from submitting, or a command can be accepted twice, because its deduplication may be lost:',
    waits.map(describeWait),
  ),
  ...(waits.length === 0 || checkCommand === undefined
    ? []
    : ['This command exits when both waits are over:', `  ${checkCommand} --wait`]),
  ...formatBulletSectionIfAny(AFTER_FAILOVER, after),
];

const formatPromotionSteps = (
  plan: FailoverPlan,
  comparedCount: number,
  checkCommand: string | undefined,
  render: RenderAdvice,
): string[] => [
  '',
  `No component would be ahead of what it reads from (${comparedCount} compared).`,
  ...formatBulletSectionIfAny(
    'First, make sure that these are off, and stay off:',
    plan.moves.map(({ id, from }) => `${id}: ${from}`),
  ),
  ...formatCommandSectionIfAny('Then promote, in this order:', plan.promote),
  ...formatRestoreCheckInstruction(checkCommand),
  ...formatBulletSectionIfAny(`${OUTSIDE_MEMBERS_TITLE}:`, describeStepsForOutsideMembers(plan.outside)),
  ...formatCommandSectionIfAny('Then start, in this order:', plan.start),
  ...formatLastSteps(plan, checkCommand),
  ...formatBulletSectionIfAny('And afterwards:', [
    render('Write the new addresses into the config, and run `ledgerhold backup` for each node that has moved.'),
    'Give each new primary a standby. An old server may come back only as one, after pg_rewind or pg_basebackup.',
  ]),
];

function formatPosition(reading: Reading): string {
  if (reading.status === 'unknown') return 'position unknown';
  return [...new Set(reading.counters.map(formatCounter))].join(', ');
}
