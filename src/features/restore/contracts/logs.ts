import type { RestorableLog } from '#core/restore/choose-points.ts';
import type { ClockStepChoice } from '#core/restore/clock-step.ts';
import { type DatabasePlan } from '#core/restore/database-plan.ts';
import type { ClockRange, Point } from '#core/restore/points.ts';
import type { Context } from '../../shared/context.ts';
import { UsageError } from '../../shared/usage-error.ts';
import type { ConfiguredPart } from '../survey/parts.ts';

export interface PointOptions {
  /** The point in time to restore to, or `latest`. */
  readonly at?: string;
  readonly apart?: number;
  /** The accepted hazards, of which two choose the stop after a step of a server's clock. */
  readonly accept?: readonly string[];
  /** The timelines to follow in pgBackRest's archives, each as `node/component=number`. */
  readonly timeline?: readonly string[];
  /** Set by a run that reviews its plan, after the stop and once the servers are restored. */
  readonly stage?: 'running' | 'stopped';
  /** The plan that this one replaces. A server that it has restored to the same point is not restored again. */
  readonly replaces?: DatabasePlan;
}

/** The transaction log of one self-hosted server or RDS database. */
export interface TransactionLog extends Pick<RestorableLog, 'spans' | 'isClosed'> {
  /** The server's clock offset. Undefined if the server is unreachable. */
  readonly clock: ClockRange | undefined;
  /** The exact time until which it has every commit. Absent if its commits cannot be read. */
  readonly completeUntil?: number;
  /** Rejects with `ClockSteppedBack` if the log passes a given time twice, and `stop` does not choose. */
  planPoint(at: number, isLogEnd: boolean, stop?: ClockStepChoice): Promise<Point>;
}

/** Where a component's log is. */
export interface LogSource {
  /** The same for components that share it. */
  readonly key: string;
  /** It takes a self-hosted server back, with all its databases, and may have several timelines. */
  readonly isOfServer: boolean;
  /** Makes it readable from a new machine. Only a run calls this. */
  readonly prepare?: (ctx: Context, identity: string | undefined, part: ConfiguredPart) => Promise<void>;
  /** Resolves to the reason if there is no log to restore from. */
  readonly read: (
    ctx: Context,
    part: ConfiguredPart,
    time: number | 'latest',
    timeline: number | undefined,
  ) => Promise<TransactionLog | string>;
  /** How far it reaches, and the time now by the same clock; or why that is not known. */
  readonly readEnd: (ctx: Context) => Promise<{ readonly to: number; readonly now: number } | string>;
}

/** Parses the values of `--timeline`, and returns them by server. `servers`: by part id. Throws `UsageError`. */
export function parseTimelineChoices(
  values: readonly string[],
  servers: ReadonlyMap<string, string>,
): ReadonlyMap<string, number> {
  const chosen = new Map<string, number>();
  for (const value of values) {
    const [, id = '', number] = /^(.+)=([1-9]\d{0,8})$/.exec(value) ?? [];
    const server = servers.get(id);
    if (server === undefined || chosen.has(server))
      throw new UsageError(
        `--timeline ${value} cannot be used`,
        `Write NODE/COMPONENT=NUMBER, once for each server. In this plan, pgBackRest has the log of: ${[...servers.keys()].join(', ') || 'none'}.`,
      );
    chosen.set(server, Number(number));
  }
  return chosen;
}
