import { FILES_PER_RUN, hasReachedFileLimit } from '../../../core/chain/chain.ts';
import { describeBacklog, describeReplacement, REPLACED_ALARM_MS } from '../../../core/chain/observations.ts';
import type { ChainStanding } from '../../../features/backup/chain/standing.ts';
import { formatAge, formatBytes, formatSeconds, formatTable } from '../../../features/shared/format.ts';
import { drillText, overdue, overdueText, secondsSince } from '../sets/status.ts';

export interface ChainStatus extends ChainStanding {
  readonly everySeconds: number;
  readonly enabled: boolean;
  readonly configuredAt: Date;
}

export function chainStatusNouns(chain: ChainStatus, now: Date): object {
  const { node, enabled, everySeconds, last, files, bytes, orphaned, running, failed, damaged } = chain;
  const { backlog, recoveryPoint, replaced } = chain;
  const [lease] = running;
  return {
    node,
    enabled,
    everySeconds,
    files,
    bytes,
    orphaned,
    overdue: overdue(chain, now),
    last:
      last === undefined
        ? null
        : { seq: last.value.seq, slot: last.value.slot, sealedAt: last.value.sealedAt, head: last.value.head },
    unfinished: last !== undefined && hasReachedFileLimit(last.value),
    rpoSeconds: recoveryPoint === undefined ? null : secondsSince(recoveryPoint, now),
    backlog: backlog ?? null,
    replaced,
    drill: chain.drill ?? null,
    ...(chain.laterDrill && { laterDrill: chain.laterDrill }),
    inProgress: lease === undefined ? null : { run: lease.slot, since: lease.at },
    failed:
      failed === undefined ? null : { slot: failed.slot, fence: failed.fence, at: failed.at, error: failed.error },
    damaged: damaged.map(({ about, code, text }) => ({ key: about, code, text })),
  };
}

export function chainStatusText(chain: ChainStatus, now: Date): string[] {
  const { node, last, files, bytes, orphaned, running, failed, damaged } = chain;
  const { backlog, recoveryPoint, replaced } = chain;
  const every = chain.enabled ? `every ${formatSeconds(chain.everySeconds)}` : 'not enabled';
  const late = overdueText(chain, now);
  const head = last?.value.head;
  return [
    `${node}  chain, ${every}`,
    ...formatTable([
      ['  last run', last === undefined ? `none yet${late}` : `${formatAge(last.value.sealedAt, now)}${late}`],
      ...(head === null || head === undefined
        ? []
        : [['  history', `blocks 0 to ${head.number}, ${files} files, ${formatBytes(bytes)}`]]),
      ...(last !== undefined && hasReachedFileLimit(last.value)
        ? [
            [
              '  unfinished',
              `more to come: the last run reached its limit of ${FILES_PER_RUN} files, and the next one continues`,
            ],
          ]
        : []),
      ...(backlog === undefined || recoveryPoint === undefined
        ? []
        : [
            [
              '  RPO',
              `${formatSeconds(secondsSince(recoveryPoint, now))}: ${describeBacklog(backlog, head?.number ?? -1)}`,
            ],
          ]),
      ...replaced.map((each) => ['  REPLACED', `${formatAge(each.at, now)}: ${describeReplacement(each)}`]),
      ...(orphaned === 0 ? [] : [['  left', `${orphaned} files are no longer part of the chain`]]),
      ...(chain.drill === undefined ? [] : [['  drill', drillText(chain.drill, now)]]),
      ...(chain.laterDrill === undefined ? [] : [['  later drill', drillText(chain.laterDrill, now)]]),
      ...damaged.map(({ text }) => ['  DAMAGED', text]),
      ...running.map(({ slot, fence, at }) => [
        '  running',
        `slot ${slot}, attempt ${fence}, last sign of life ${formatAge(at, now)}`,
      ]),
      ...(failed === undefined
        ? []
        : [
            [
              '  failed',
              `slot ${failed.slot}, ${formatAge(failed.at, now)}: ${failed.error?.name}: ${failed.error?.message}`,
            ],
          ]),
    ]),
  ];
}

/** One line while the alarm BLOCKS_REPLACED lasts. */
export const listChainWarnings = ({ node, replaced }: ChainStatus, now: Date): string[] =>
  replaced.some(({ at }) => now.getTime() - Date.parse(at) <= REPLACED_ALARM_MS)
    ? [`Final blocks of ${node} were replaced. Follow docs/runbooks/blocks-replaced.md.`]
    : [];
