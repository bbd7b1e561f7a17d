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
  /** Does not check whether the participant's state of that time is settled. */
  readonly isForced: boolean;
  /** Of the network to come. Default: one more than the validator's. */
  readonly migrationId: string | undefined;
}

/** Preparing a state of hundreds of megabytes takes a participant many minutes. */
const LIMITS = { totalMs: 2 * 3600 * 1000 };

/** Seconds between two attempts. Each is multiplied by 0.5 to 1.5. */
const PAUSES = [5, 10, 20, 40, 60] as const;

interface Taking<T> {
  /** Must reject if its source does, and then keep nothing. */
  readonly store: (dump: AsyncIterable<Uint8Array>) => Promise<T>;
  /** Throws if the dump is not wanted. Called before the source of `store` ends. */
  readonly check: (facts: DumpFacts) => void;
}

/**
 * Gets the participant's state of a past time, and stores the migration dump in it. Repeats what may heal, and rejects at once
 * with what will not.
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

/** Splice sends one status for several things. Its own errors begin with a name. */
const errorIn = ({ body }: HttpAnswer): string => body.toString('latin1', 0, 10_000);
const isNotReached = (answer: HttpAnswer): boolean => errorIn(answer).includes('INVALID_ACS_SNAPSHOT_TIMESTAMP');

/** 429 without that name is the limit of requests. 503: the participant is deleting old state just now, or is starting. */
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
