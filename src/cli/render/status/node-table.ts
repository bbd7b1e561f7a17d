import { isOverLossLimit } from '#core/checks/verdict.ts';
import { getAgeSeconds } from '#core/time/age.ts';
import { formatSeconds } from '#features/shared/format.ts';
import type { Span } from '../../command.ts';
import { formatState } from '../assessment.ts';
import type { Table } from '../table.ts';
import { isScheduleOff, type ShownNode } from './nodes.ts';

const HEADER = ['NODE', 'STATE', 'RESTORABLE', 'DATA AT RISK', 'SECOND COPY', 'RESTORE TEST'];

const toRed = (text: string): Span => ({ text, style: 'red' });
const toYellow = (text: string): Span => ({ text, style: 'yellow' });
const NO_VALUE: Span = { text: '-' };

/** `hasSecondVault` is undefined without a config. */
export const buildNodeTable = (nodes: readonly ShownNode[], hasSecondVault: boolean | undefined, now: Date): Table => ({
  header: HEADER,
  rows: nodes.map((node) => [
    { text: node.node },
    describeState(node),
    describeRestorable(node),
    describeDataAtRisk(node),
    describeSecondCopy(node, hasSecondVault),
    describeRestoreTest(node, now),
  ]),
});

function describeState({ state, isConfirmed }: ShownNode): Span {
  const text = formatState(state);
  if (state === 'fail') return toRed(text);
  if (state !== 'ok') return toYellow(text);
  return isConfirmed ? { text, style: 'green' } : { text };
}

function describeRestorable({ recovery: { restorable } }: ShownNode): Span {
  if (restorable === 'yes') return { text: restorable };
  return restorable === 'no' ? toRed('NO') : toYellow(restorable);
}

function describeDataAtRisk({ recovery }: ShownNode): Span {
  const { restorable, lossSeconds, isLossUnknown, isReplicated } = recovery;
  if (lossSeconds === undefined) return restorable === 'no' ? toRed('everything') : toYellow('unknown');
  if (isLossUnknown) return toYellow('unknown');
  if (isReplicated) return { text: 'none (replica)' };

  const text = lossSeconds < 3600 ? formatLargestUnit(lossSeconds) : formatSeconds(lossSeconds);
  return isOverLossLimit(recovery) ? toRed(text) : { text };
}

/** By the code of a finding about the second vault. `behind` says that the first vault is. */
const COPY_FAULTS: Readonly<Record<string, string>> = {
  behind: 'AHEAD',
  forked: 'DIFFERS',
  foreign: 'DIFFERS',
  damaged: 'DAMAGED',
  unreachable: 'UNREACHABLE',
};

function describeSecondCopy(node: ShownNode, hasSecondVault: boolean | undefined): Span {
  const { copied } = node.recovery;
  if (hasSecondVault === false) return { text: 'none' };
  if (copied?.state === 'bad') return toRed('DAMAGED');

  // A finding is about the present, whereas the copy may have been verified days ago.
  const fault = node.findings.find(({ id, alarm }) => id === 'second-vault' || alarm === 'SECOND_VAULT_BEHIND');
  if (fault?.alarm !== undefined) return toRed(COPY_FAULTS[fault.code] ?? 'BEHIND');
  if (fault !== undefined) return toYellow('behind');
  if (copied?.lacksData === true) return toYellow('lacks data');

  const wasSkipped = isScheduleOff(node) || node.notChecked.some(({ id }) => id === 'second-vault');
  if (hasSecondVault === undefined || wasSkipped || copied?.isImpossible) return { text: 'not checked' };
  if (copied === undefined) return NO_VALUE;
  return copied.state === 'good' ? { text: 'verified' } : { text: 'unverified' };
}

function describeRestoreTest({ recovery: { restoreTested }, findings }: ShownNode, now: Date): Span {
  const hasFailed = restoreTested?.state === 'bad' || findings.some(({ alarm }) => alarm === 'DRILL_FAILED');
  if (hasFailed) return toRed('FAILED');
  if (restoreTested === undefined) return NO_VALUE;
  if (restoreTested.isImpossible) return { text: 'not possible' };
  if (restoreTested.at === undefined) return toYellow('never');

  const text = `${formatLargestUnit(getAgeSeconds(restoreTested.at, now))} ago`;
  return restoreTested.state === 'good' ? { text } : toYellow(text);
}

const formatLargestUnit = (seconds: number): string => formatSeconds(Math.floor(seconds)).split(' ', 2).join(' ');
