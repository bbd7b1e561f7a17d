import { type AssessedStretch, type AssessedTimeline, assessHistory } from '../../../core/history/gaps.ts';
import type { LedgerHistory, StretchHistory } from '../../../core/history/json.ts';
import { getHistoryUnit } from '../../../core/history/range.ts';
import { type HistoryFacts, isProvenAndGood, type Link } from '../../../core/history/stretches.ts';
import { formatSetId, NodeName } from '../../../core/names.ts';
import type { VaultContext } from '../../shared/context.ts';
import { readNodeHistoryFacts } from '../../shared/history.ts';
import { UsageError } from '../../shared/usage-error.ts';

export interface LedgerHistoryRequest {
  readonly node: string;
  readonly offset?: string | undefined;
}

/** Says which transactions the backups of a Canton or Splice node have. Undefined for any other node. */
export async function readLedgerHistory(
  ctx: VaultContext,
  { node, offset }: LedgerHistoryRequest,
): Promise<LedgerHistory | undefined> {
  if (offset !== undefined && !/^[1-9]\d{0,18}$/.test(offset))
    throw new UsageError(`--offset ${offset} is not an offset`, 'Write a whole number from 1 on, in decimal.');
  const facts = NodeName.safeParse(node).success ? await readNodeHistoryFacts(ctx, node) : undefined;
  if (facts === undefined) return undefined;
  const timelines = assessHistory(facts);
  if (offset !== undefined && !timelines.some(({ unit }) => unit === 'offset'))
    throw new UsageError(`${node} has no participant, so it has no offsets`, 'Leave out --offset.');
  const gaps = timelines.flatMap(({ stretches }) => stretches.flatMap((each) => each.gaps));
  const counted = gaps.filter(({ counts }) => counts);
  const hasGap = counted.some(({ cause }) => cause !== 'unproven');
  const parts = facts.backups.at(-1)?.manifest.components ?? [];
  return {
    vault: (await ctx.openVault()).url,
    node,
    period: facts.period ?? null,
    isVerified: (await ctx.readTrustedKeys()).length > 0,
    status: hasGap ? 'gaps' : counted.length > 0 || timelines.length === 0 ? 'unknown' : 'connected',
    components: timelines.map((timeline) => ({
      component: timeline.component,
      unit: timeline.unit,
      stretches: timeline.stretches.map(toStretchJson),
      ...findPrunable(timeline, facts),
    })),
    notAssessed: parts.flatMap(({ component, role }) => (getHistoryUnit(role) ? [] : component)),
    ...(offset !== undefined && { found: timelines.flatMap((each) => findOffset(each, BigInt(offset))) }),
  };
}

const getId = (link: Link | undefined): string => (link ? formatSetId(link.backup.manifest.node, link.seq) : '');

function toStretchJson({ boundary, links, spans, gaps }: AssessedStretch): StretchHistory {
  const good = links.filter(isProvenAndGood);
  return {
    boundary: boundary?.cause ?? null,
    ranges: spans.map(({ after, to }) => {
      const inside = good.filter(({ span }) => span.after >= after && span.to <= to);
      return { after: String(after), to: String(to), first: getId(inside[0]), last: getId(inside.at(-1)) };
    }),
    gaps: gaps.map(({ cause, after, to, counts, text }) => ({
      cause,
      after: after?.toString() ?? null,
      to: to?.toString() ?? null,
      counts,
      text,
    })),
    backups: links.map((link) => ({
      id: getId(link),
      sealedAt: link.backup.manifest.sealedAt,
      state: link.backup.state,
      after: link.span?.after.toString() ?? null,
      to: link.end?.toString() ?? null,
    })),
  };
}

/** After a recovery, the node's positions mean other transactions than in the backups before it. */
function findPrunable({ component, stretches }: AssessedTimeline, { recoveries }: HistoryFacts) {
  const links = stretches.at(-1)?.links ?? [];
  const newestMs = links.at(-1)?.timeMs ?? 0;
  const isRecovered = recoveries.some((each) => (each.component ?? component) === component && each.at > newestMs);
  const good = isRecovered ? [] : links.filter(isProvenAndGood);
  const read = good.findLast(({ backup }) => backup.isRead(component));
  const toJson = (link: typeof read) => (link ? { upTo: String(link.span.to), backup: getId(link) } : null);
  const newest = good.at(-1);
  return { prunable: toJson(read), prunableOnceRead: toJson(newest?.span.to === read?.span.to ? undefined : newest) };
}

function findOffset({ component, unit, stretches }: AssessedTimeline, offset: bigint) {
  if (unit !== 'offset') return [];
  return stretches.flatMap(({ links }, stretch) => {
    const link = links.filter(isProvenAndGood).findLast(({ span }) => span.after < offset && offset <= span.to);
    return link ? { component, stretch, backup: getId(link) } : [];
  });
}
