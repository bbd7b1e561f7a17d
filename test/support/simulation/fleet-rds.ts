import type { RDSClient } from '@aws-sdk/client-rds';
import { retryThrottled } from '#aws/snapshots/client.ts';
import type { Clock } from '#core/ports.ts';
import { createFakeRds } from '../../fakes/snapshots/rds.ts';
import { holdStatus, holdStatusThen } from '../../fakes/snapshots/state.ts';
import { type Params, Refusal } from '../../fakes/snapshots/wire.ts';
import { createDeletionHandlers } from '../drills/deletions.ts';
import type { SeededRandom } from '../seeded-random.ts';

/** The account's rate limit, and the share of calls that are throttled because of its other users. */
const CALLS_PER_SECOND = 20;
const THROTTLED_SHARE = 0.05;

interface Command {
  readonly input: object;
}

/** An account that throttles, and whose servers take one snapshot at a time, in about `snapshotSeconds`. */
export function createFleetRds(
  { now }: Clock,
  random: SeededRandom,
  servers: readonly string[],
  snapshotSeconds: number,
) {
  const rds = createFakeRds({ now, calls: createDeletionHandlers(new Map()) });
  const counts = { calls: 0, throttled: 0, listedSnapshots: 0, mostSnapshots: 0 };

  const busyUntil = new Map<string, number>();
  const isBusy = (server: string) => now().getTime() < (busyUntil.get(server) ?? 0);
  for (const server of servers)
    rds.addInstance(server, {}, () => ({ status: isBusy(server) ? 'backing-up' : 'available' }));

  let window = { at: 0, calls: 0 };
  const isThrottled = (): boolean => {
    if (window.at !== now().getTime()) window = { at: now().getTime(), calls: 0 };
    window.calls += 1;
    return window.calls > CALLS_PER_SECOND || random.chance(THROTTLED_SHARE);
  };

  const answer = async (action: string, params: Params) => {
    if (isThrottled()) {
      counts.throttled += 1;
      throw new Refusal('Throttling', 'Rate exceeded');
    }
    counts.calls += 1;

    // The fake asks for a course only when it accepts a snapshot.
    rds.state.course = () => {
      const seconds = snapshotSeconds * (0.75 + random.next() / 2);
      busyUntil.set(params['DBInstanceIdentifier'] as string, now().getTime() + seconds * 1000);
      return holdStatusThen(seconds, 'creating', holdStatus('available'));
    };
    rds.log.length = 0;
    const output = await rds.call(action, params);

    counts.listedSnapshots += (output['DBSnapshots'] as unknown[] | undefined)?.length ?? 0;
    counts.mostSnapshots = Math.max(counts.mostSnapshots, rds.state.snapshots.size);
    return output;
  };

  // The SDK's signatures and XML would take most of the time. Its own retries are left out with them.
  const send = (command: Command) =>
    answer(command.constructor.name.replace(/Command$/, ''), toParams(command.input)).catch((error: unknown) => {
      if (!(error instanceof Refusal)) throw error;
      throw Object.assign(error, { name: error.code, $metadata: { httpStatusCode: error.status } });
    });
  const workflowClient: RDSClient = Object.assign(rds.client(), { send });
  const client: RDSClient = Object.assign(rds.client(), {
    send: (command: Command) => retryThrottled(() => send(command)),
  });

  return { state: rds.state, counts, workflowClient, client };
}

export type FleetRds = ReturnType<typeof createFleetRds>;

const toParams = (input: object): Params =>
  Object.fromEntries(
    Object.entries(input)
      .filter(([, value]) => value !== undefined)
      .map(([name, value]) => [name, typeof value === 'object' ? value : String(value)]),
  );
