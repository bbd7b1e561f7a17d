/**
 * The settings of retention that edits of the config have replaced. They are kept only in memory, because a restart
 * applies the config at once.
 */

import { listChainCompanionNodes } from '#config/chain/payloads.ts';
import { isSetNode } from '#config/order.ts';
import type { Config } from '#config/schema.ts';
import { isSameJson } from '#core/canonical.ts';
import { toInstant } from '#core/names.ts';
import type { Clock } from '#core/ports.ts';
import { formatNoticeId, keepsAtLeast, type PolicyNotice } from '#core/retention/config-change.ts';
import { DAY_MS } from '#core/time/day.ts';
import { getNodeSettings, type NodeSettings } from '../../prune/policy-wait.ts';
import type { ConfigFollower } from '../../shared/config.ts';
import type { Context } from '../../shared/context.ts';
import { logProgress } from '../../shared/log.ts';
import { readPrunes, wasPrunedSince } from '../../shared/schedules/config-changes.ts';
import type { AlarmBoard } from '../alarms/alarm-board.ts';

interface Wait {
  readonly node: string;
  readonly settings: NodeSettings;
  /** When `serve` began to apply them. An earlier `prune` says nothing about their end. */
  readonly appliedAt: Date;
  /** Absent until retention finds a backup that only they keep, so a change that drops nothing notifies nobody. */
  notice?: PolicyNotice;
}

export interface PolicyWaits extends Pick<ConfigFollower, 'listReplaced'> {
  /** Call it before retention runs with the new config. */
  replace(before: Config, after: Config): void;
  /** Starts the day of each notice that was sent, and ends the waits that are over. */
  advance(ctx: Context, alarms: AlarmBoard | undefined): Promise<void>;
  listNotices(): PolicyNotice[];
}

export function createPolicyWaits(clock: Clock): PolicyWaits {
  let waits: Wait[] = [];
  let appliedAt = clock.now();
  /** Includes nodes that have left the config, because they may come back with another policy. */
  const nodes = new Set<string>();

  return {
    replace(before, after) {
      for (const { name } of [...before.nodes.filter(isSetNode), ...listChainCompanionNodes(before)]) nodes.add(name);

      const added = [...nodes].map((node): Wait => ({ node, settings: getNodeSettings(before, node), appliedAt }));
      waits = [...waits, ...added].filter((wait) => mayKeepMore(wait.settings, getNodeSettings(after, wait.node)));
      appliedAt = clock.now();
    },

    listReplaced: (node, role) =>
      waits.flatMap((wait) => {
        const settings = wait.settings[role];
        if (wait.node !== node || settings === undefined) return [];

        const announce = (change: string, backups: number): void => {
          wait.notice ??= { node, at: toInstant(clock.now()), change, backups };
        };
        return { settings, announce };
      }),

    async advance(ctx, alarms) {
      if (waits.length === 0) return;

      const prunes = await readPrunes(ctx);
      const isPruned = ({ node, appliedAt: since }: Wait): boolean =>
        wasPrunedSince(prunes[node], since) &&
        isSameJson(prunes[node]?.settings ?? {}, getNodeSettings(ctx.config, node));

      const now = clock.now();
      for (const { notice } of waits) {
        if (notice === undefined || alarms === undefined || !wasSent(notice, alarms)) continue;
        notice.until ??= toInstant(new Date(now.getTime() + DAY_MS));
      }

      const isOver = ({ notice }: Wait): boolean => notice?.until !== undefined && new Date(notice.until) <= now;
      const ended = waits.filter((wait) => isOver(wait) || isPruned(wait));
      waits = waits.filter((wait) => !ended.includes(wait));

      for (const { node, notice } of ended)
        if (notice !== undefined) logProgress(ctx, `${node}: the new settings of retention apply from now on`);
    },

    listNotices: () => waits.flatMap(({ notice }) => notice ?? []),
  };
}

const mayKeepMore = (earlier: NodeSettings, today: NodeSettings): boolean =>
  !keepsAtLeast(today.first, earlier.first) ||
  (earlier.second !== undefined && today.second !== undefined && !keepsAtLeast(today.second, earlier.second));

/** One receiver is enough, or a broken one would stop retention for good. Without any, the log has the notification. */
function wasSent(notice: PolicyNotice, alarms: AlarmBoard): boolean {
  // oxlint-disable-next-line ledgerhold/no-message-search -- the reason of an alarm is a list of ids, not a sentence
  const isRaised = alarms.listRaised().some(({ reason }) => reason.split(', ').includes(formatNoticeId(notice)));
  return isRaised && (!alarms.hasChannels || alarms.listBacklogs().some(({ count }) => count === 0));
}
