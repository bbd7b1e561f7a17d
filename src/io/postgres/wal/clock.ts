import type { ClockRange } from '#core/restore/points.ts';
import { type PostgresSource, parseConnection } from '../connection.ts';
import { openSession } from '../sessions/session.ts';

/** How far a server's clock is ahead of `now`. Rejects with a subclass of `CaptureFailed`. */
export async function measureClockOffset(
  source: PostgresSource,
  now: () => number,
  environment: NodeJS.ProcessEnv,
): Promise<ClockRange> {
  await using session = await openSession(parseConnection(source), { environment });
  const before = now();
  const [[time] = []] = await session.queryRows('SELECT extract(epoch FROM clock_timestamp()) * 1000');
  return { least: Number(time) - now(), most: Number(time) - before };
}
