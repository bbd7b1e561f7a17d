import { formatCount } from '#core/text/format-count.ts';
import type { AcceptedLossJson } from '#features/restore/apply/accept-loss.ts';
import type { CatchUpResult } from '#features/restore/apply/catch-up.ts';
import type { Json } from '#features/shared/json.ts';
import type { RenderAdvice } from '../../command.ts';

type Result = Omit<CatchUpResult, 'errors'>;

export function formatCatchUp(result: Result, render: RenderAdvice): string[] {
  const { vault, dryRun, copies, ownBackups, leftOut = [] } = result;
  // A bucket's URL ends with a slash.
  const root = vault.replace(/\/$/, '');
  const own = ownBackups.map(({ fork, was, now }) =>
    now === undefined
      ? `This vault’s own ${was} is only in ${fork}: restore it with --vault ${root}/${fork} --set ${was}`
      : `This vault’s own ${was} is now ${now}.`,
  );
  return [
    render(
      `${formatConclusion(result)}${leftOut.length === 0 ? '' : ` Not brought back: ${formatCount(leftOut.length, 'backup')}, listed below.`}`,
    ),
    ...copies.flatMap((copy) => formatCopy(copy, dryRun, render)),
    ...own,
    ...[...Map.groupBy(leftOut, ({ reason }) => reason)].flatMap(([reason, backups]) => [
      render(`Not brought back, because ${REASONS[reason]}`),
      ...formatList(backups.map(({ backup, at }) => `  ${backup}${at === undefined ? '' : `  ${at}`}`)),
    ]),
  ];
}

const REASONS = {
  damaged: 'a file has no version that matches its digest:',
  cold: 'their files are in cold storage. Thaw them, and run this again:',
  expired: 'they expired at these times. If an attacker ran `prune`, fill an empty vault with an earlier `asOf`:',
  later: 'they were stored after `asOf`, at these times:',
  'set-aside': 'an earlier `catch-up` moved them to forks/:',
  'other-history': 'they belong to another history. An `asOf` just after these times reads them:',
  'unknown-key': 'they are signed by an unknown key:',
  unsigned: 'no version of their manifest has a trusted signature:',
} as const;

const MAX_LINES = 100;

const formatList = (lines: readonly string[]): readonly string[] =>
  lines.length <= MAX_LINES
    ? lines
    : [`  ${lines.length - MAX_LINES} more, which --json lists`, ...lines.slice(-MAX_LINES)];

const STATES = {
  'nothing-new': 'has nothing that this vault lacks',
  empty: 'is empty, not mounted, or not readable',
  newer: 'has newer data',
  'old-branch': 'had the backups that were set aside, and now matches this vault',
  failed: 'was not copied completely',
} as const;

function formatCopy(copy: Result['copies'][number], dryRun: boolean, render: RenderAdvice): string[] {
  const { url, state, logs, objects, fork, setAside, damage, ignored = [], error } = copy;
  const [take, move] = dryRun ? ['would copy', 'would set aside'] : ['copied', 'set aside'];
  const details = [
    ...logs.map(({ node, common, taken, own }) => {
      const forked = own === 0 ? '' : `, and ${move} ${own} that only this vault has`;
      return `${node}: ${take} ${formatCount(taken, 'backup')} after number ${common}${forked}`;
    }),
    ...(objects === 0 ? [] : [`${take} ${formatCount(objects, 'file')} in total`]),
    ...setAside.map((folder) => `${move} this vault’s records in ${folder}: repeat these changes or tests`),
    ...(fork === undefined ? [] : [`everything that was set aside is kept in ${fork}`]),
    ...damage.map((text) => `damaged: ${text}`),
    ...formatList(ignored.map((key) => `ignored, because no version is valid: ${key}`)),
    ...(error === undefined ? [] : [error.message, render(error.remedy)]),
  ];
  return [`${url} ${STATES[state]}`, ...details.map((line) => `  ${line}`)];
}

function formatConclusion({ dryRun, copies }: Pick<Result, 'dryRun' | 'copies'>): string {
  const has = (state: string) => copies.some((copy) => copy.state === state);
  if (has('failed')) return 'Not every copy could be used, so the vault may still be behind.';
  if (!has('newer')) return 'No copy that could be read is newer than the vault.';
  if (dryRun) return 'A copy is newer. Nothing was changed: stop `serve`, and run this without --dry-run.';
  return 'The vault has caught up. Run `ledgerhold verify --all`. Restore any node that was lost or attacked before you run `ledgerhold backup`.';
}

export function formatAcceptedLoss({ vault, dryRun, losses }: Json<typeof AcceptedLossJson>): string[] {
  if (losses.length === 0) return [`This machine knows of no backup that has left ${vault}. Nothing was changed.`];
  const verdict = dryRun
    ? 'This loss would be accepted:'
    : 'The loss is accepted, and its alarm ends at the next check:';
  return [verdict, ...losses.map((text) => `  ${text}`)];
}
