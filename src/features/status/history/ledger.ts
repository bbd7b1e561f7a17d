import { toArchiveName } from '#config/sets/archives.ts';
import { type AssessedStretch, type AssessedTimeline, assessHistory } from '#core/history/gaps.ts';
import type { ComponentHistory, LedgerHistory, StretchHistory } from '#core/history/json.ts';
import { formatLinkId, isProvenAndGood, type Link } from '#core/history/links.ts';
import { getHistoryUnit } from '#core/history/range.ts';
import type { History } from '#core/history/stretches.ts';
import { getPhysicalBackupId, listData } from '#core/kinds/kinds.ts';
import { NodeName } from '#core/names.ts';
import type { VaultContext } from '../../shared/context.ts';
import { readNodeHistory } from '../../shared/inventory/history.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { findValidConfig, formatVaultLocation } from '../../shared/vaults.ts';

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
  const history = NodeName.safeParse(node).success ? await readNodeHistory(ctx, node) : undefined;
  if (history === undefined) return undefined;
  const { status, timelines, notChecked } = assessHistory(history);
  if (offset !== undefined && !timelines.some(({ unit }) => unit === 'offset'))
    throw new UsageError(`${node} has no participant, so it has no offsets`, 'Leave out --offset.');
  const archive = await readArchive(ctx, node, history);
  const secondVault = findSecondVaultAddress(ctx);
  const parts = history.backups.at(-1)?.manifest.components ?? [];
  return {
    vault: (await ctx.openVault()).url,
    node,
    period: history.period ?? null,
    isVerified: (await ctx.readTrustedKeys()).length > 0,
    status,
    ...(notChecked.length > 0 && { notChecked: [...notChecked] }),
    ...(archive && { archive: toArchiveName(node) }),
    ...(secondVault !== undefined && { secondVault }),
    components: timelines.map((timeline) => ({
      component: timeline.component,
      unit: timeline.unit,
      stretches: timeline.stretches.map(toStretchJson),
      ...(timeline.isFormer ? FORMER : findPrunable(timeline.component, history, archive ?? history)),
    })),
    notAssessed: parts.flatMap(({ component, role }) => (getHistoryUnit(role) ? [] : component)),
    ...(offset !== undefined && { found: timelines.flatMap((each) => findOffset(each, BigInt(offset))) }),
  };
}

function findSecondVaultAddress(ctx: VaultContext): string | undefined {
  const loaded = ctx.access.vault === undefined ? findValidConfig(ctx) : undefined;
  return loaded?.config.secondVault && formatVaultLocation(loaded.config.secondVault, loaded.path);
}

const FORMER = { isFormer: true, prunable: null, prunableOnceRead: null } as const;

/** The history that outlasts the snapshots of a node in RDS. Undefined if the node has no archive. */
async function readArchive(ctx: VaultContext, node: string, { backups }: History): Promise<History | undefined> {
  const name = toArchiveName(node);
  const isConfigured = findValidConfig(ctx)?.config.nodes.some((each) => each.name === name) === true;
  if (!backups.some(({ manifest }) => listData(manifest, 'aws').length > 0)) return undefined;
  const empty = { backups: [], recoveries: [], timelines: [] };
  return (await readNodeHistory(ctx, name)) ?? (isConfigured ? empty : undefined);
}

const getId = (link: Link | undefined): string => (link ? formatLinkId(link) : '');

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
      state: link.state,
      after: link.span?.after.toString() ?? null,
      to: link.notes.historyEnd?.toString() ?? null,
    })),
  };
}

type Prunable = Pick<ComponentHistory, 'prunable' | 'prunableOnceRead'>;

/** `lasting`: the backups that keep the node's history, which are its own or those of its archive. */
function findPrunable(component: string, own: History, lasting: History): Prunable {
  const findLastStretch = ({ timelines }: History) =>
    timelines.find((each) => each.component === component)?.stretches.at(-1);
  const links = findLastStretch(lasting)?.links ?? [];
  const newestMs = links.at(-1)?.timeMs ?? 0;
  // After a recovery or another boundary, the node's positions mean other transactions than in the backups before it.
  const recoveries = [...own.recoveries, ...lasting.recoveries];
  const isRecovered = recoveries.some((each) => (each.component ?? component) === component && each.at > newestMs);
  const current = findLastStretch(own);
  const hasNewBoundary = current?.boundary !== undefined && current.links.every(({ timeMs }) => timeMs > newestMs);
  const good = isRecovered || hasNewBoundary ? [] : links.filter(isProvenAndGood);
  const read = good.findLast(({ backup }) => backup.isRead(component));
  const toJson = (link: typeof read) => (link ? { upTo: String(link.span.to), backup: getId(link) } : null);
  const newest = good.at(-1);
  return { prunable: toJson(read), prunableOnceRead: toJson(newest?.span.to === read?.span.to ? undefined : newest) };
}

function findOffset({ component, unit, stretches }: AssessedTimeline, offset: bigint) {
  if (unit !== 'offset') return [];
  return stretches.flatMap(({ links }, stretch) => {
    const having = links.filter(({ span }) => span !== undefined && span.after < offset && offset <= span.to);
    // A machine that cannot list the backup's place can still say which backup to restore.
    const link = having.findLast(isProvenAndGood) ?? having.findLast(({ notChecked }) => notChecked);
    if (link === undefined) return [];
    const data = getPhysicalBackupId(link.backup.manifest, component);
    return { component, stretch, backup: getId(link), ...(data !== undefined && { data }) };
  });
}
