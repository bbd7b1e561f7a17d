import type { Http, HttpAnswer } from '../../../io/http.ts';
import type { NodePorts } from '../../fetched.ts';
import { type Patience, realPatience } from '../../patience.ts';
import { NotAnAdministrator, ValidatorFailed } from '../identities-errors.ts';
import { type Api, rollsForward, tokenFor, versionOf } from './api.ts';
import { type DumpFacts, dumpIn } from './dump.ts';
import {
  NotASnapshot,
  SnapshotCutOff,
  SnapshotNotServed,
  SnapshotRefused,
  SnapshotsEnded,
  StateNotReached,
  StatePruned,
} from './errors.ts';

export interface Wanted {
  /** The time as the super validators wrote it. */
  readonly at: string;
  /** Skips Splice's check that the participant's state at that time is settled. */
  readonly isForced: boolean;
  /** Migration id of the new network. Default: the validator's current id plus one. */
  readonly migrationId: string | undefined;
}

/** Preparing a state of hundreds of megabytes takes a participant many minutes. */
const LIMITS = { totalMs: 2 * 3600 * 1000 };

/** Each delay is multiplied by a random factor from 0.5 to 1.5. */
const PAUSES = [5, 10, 20, 40, 60] as const;

interface Taking<T> {
  /** Stores the dump. If the stream fails, it must reject and store nothing. */
  readonly store: (dump: AsyncIterable<Uint8Array>) => Promise<T>;
  /** Throws to reject the dump. Called before the stream passed to `store` ends. */
  readonly check: (facts: DumpFacts) => void;
}

/**
 * Downloads the participant's state at a past time, and stores the migration dump that it contains. Retries transient
 * failures, and rejects immediately on others.
 */
export async function fetchSnapshot<T>(
  api: Api,
  wanted: Wanted,
  taking: Taking<T>,
  ports: NodePorts,
  { pause, random }: Patience = realPatience,
): Promise<{ readonly stored: T; readonly facts: DumpFacts }> {
  const endpoint = `${api.url}/v0/admin/domain/data-snapshot`;
  const http = ports.http(api.origins, LIMITS);
  for (let attempt = 0; ; attempt += 1) {
    let taken: { readonly stored: T; readonly facts: DumpFacts } | undefined;
    const answer = await http(`${endpoint}?${queryOf(wanted).toString()}`, {
      headers: { authorization: `Bearer ${await tokenFor(api, http, ports)}` },
      signal: ports.signal,
      take: async (body) => {
        taken = await takeFrom(body, endpoint, taking);
      },
    });
    if (taken !== undefined) return taken;
    const seconds = PAUSES[attempt];
    if (seconds === undefined || !mayHeal(answer)) throw await failureOf(api, endpoint, wanted, answer, http, ports);
    await pause(seconds * (0.5 + random()), ports.signal);
  }
}

function queryOf({ at, isForced, migrationId }: Wanted): URLSearchParams {
  return new URLSearchParams({
    timestamp: at,
    ...(migrationId !== undefined && { migration_id: migrationId }),
    ...(isForced && { force: 'true' }),
  });
}

async function takeFrom<T>(
  body: AsyncIterable<Uint8Array>,
  endpoint: string,
  { store, check }: Taking<T>,
): Promise<{ readonly stored: T; readonly facts: DumpFacts }> {
  let facts: DumpFacts | undefined;
  const refuse = (why: string): never => {
    throw new NotASnapshot(endpoint, why);
  };
  const stored = await store(
    dumpIn(body, refuse, (found) => {
      check(found);
      facts = found;
    }),
  );
  if (facts === undefined) throw new TypeError('a dump was stored that was not read to its end');
  return { stored, facts };
}

/** Splice uses one HTTP status for several errors, so they are told apart by the error name in the body. */
const errorIn = ({ body }: HttpAnswer): string => body.toString('latin1', 0, 10_000);
const isNotReached = (answer: HttpAnswer): boolean => errorIn(answer).includes('INVALID_ACS_SNAPSHOT_TIMESTAMP');

/** Any other 429 is rate limiting. A 503 means that the participant is pruning or starting. */
const mayHeal = (answer: HttpAnswer): boolean =>
  (answer.status === 429 && !isNotReached(answer)) || answer.status === 503;

async function failureOf(
  api: Api,
  endpoint: string,
  { at }: Wanted,
  answer: HttpAnswer,
  http: Http,
  { signal }: NodePorts,
): Promise<Error> {
  const { status } = answer;
  if (status === 429 && isNotReached(answer)) return new StateNotReached(endpoint, at);
  if (status === 400 && errorIn(answer).includes('UNAVAILABLE_ACS_SNAPSHOT')) return new StatePruned(endpoint, at);
  if (status === 400 || status === 409) return new SnapshotRefused(endpoint, status);
  if (status === 401 || status === 403) return new NotAnAdministrator(endpoint, status);
  if (status === 504) return new SnapshotCutOff(endpoint);
  if (status === 429 || status >= 500) return new ValidatorFailed(endpoint, status);
  if (![404, 405, 410].includes(status)) return new NotASnapshot(endpoint, `the status is ${status}`);
  const version = await versionOf(api, http, signal);
  return version !== undefined && rollsForward(version)
    ? new SnapshotsEnded(api.url, version)
    : new SnapshotNotServed(endpoint, status);
}
