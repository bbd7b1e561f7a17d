import { type LedgerholdError } from '#core/errors.ts';
import { markPushback, readPushback } from '#io/async/pushback.ts';
import { createJitteredTiming, withRetry } from '#io/async/retry.ts';
import { attributeToGateway } from '#io/http/gateway.ts';
import type { Http, HttpResponse } from '#io/http/http.ts';
import { createTokenProvider, sendWithToken } from '#io/http/oauth.ts';
import type { NodePorts } from '#protocols/contracts/fetched.ts';
import { type RetryTiming, systemRetryTiming } from '#protocols/shared/retry.ts';
import { fetchAppVersion } from '../app-status.ts';
import { NotAnAdministrator, ValidatorFailed } from '../identities-errors.ts';
import { supportsRollForwardRecovery, type ValidatorApi } from './api.ts';
import { type DumpFacts, extractMigrationDump } from './dump.ts';
import {
  NotASnapshot,
  SnapshotCutOff,
  SnapshotNotServed,
  SnapshotRefused,
  SnapshotsEnded,
  StateNotReached,
  StatePruned,
} from './errors.ts';

export interface DataSnapshotRequest {
  /** The past time to get the participant's state for, exactly as the super validators announced it. */
  readonly at: string;
  /** Skips Splice's check that the participant's state at that time is settled. */
  readonly isForced: boolean;
  /** Migration id of the new network. Default: the validator's current id plus one. */
  readonly migrationId: string | undefined;
}

/** Preparing a state of hundreds of megabytes takes a participant many minutes. */
const LIMITS = { totalMs: 2 * 3600 * 1000 };

/** Each delay is multiplied by a random factor from 0.5 to 1.5. */
const RETRY_DELAYS_SECONDS = [5, 10, 20, 40, 60] as const;

interface DumpHandlers<T> {
  /** Stores the dump. If the stream fails, it must reject and store nothing. */
  readonly store: (dump: AsyncIterable<Uint8Array>) => Promise<T>;
  /** Throws to reject the dump. Called before the stream passed to `store` ends. */
  readonly check: (facts: DumpFacts) => void;
}

/**
 * Downloads the participant's state at a past time, and stores the migration dump that it contains. Retries transient
 * failures, and rejects immediately on others.
 */
export async function saveDataSnapshot<T>(
  api: ValidatorApi,
  request: DataSnapshotRequest,
  handlers: DumpHandlers<T>,
  ports: NodePorts,
  timing: RetryTiming = systemRetryTiming,
): Promise<{ readonly stored: T; readonly facts: DumpFacts }> {
  const endpoint = `${api.url}/v0/admin/domain/data-snapshot`;
  const http = ports.http(api.origins, LIMITS);
  const provider = createTokenProvider(api.auth, api.url, http, ports.now, ports.tokens);
  let transientError: Error | undefined;
  const attemptSnapshotDownload = async () => {
    let result: { readonly stored: T; readonly facts: DumpFacts } | undefined;
    const { response } = await sendWithToken(provider, ports.signal, (headers) =>
      http(`${endpoint}?${buildSnapshotQuery(request).toString()}`, {
        headers,
        signal: ports.signal,
        consumeBody: async (body) => {
          result = await storeMigrationDump(body, endpoint, handlers);
        },
      }),
    );
    if (result !== undefined) return result;
    const error = await diagnoseSnapshotFailure(api, endpoint, request, response, http, ports);
    if (isRetryable(response)) transientError = error;
    // Its remedy is more exact than that for any gateway.
    if (!(error instanceof SnapshotCutOff)) attributeToGateway(error, endpoint, response);

    // Each attempt is costly for the participant, so only a time that the server names replaces the long delays.
    const pushback = readPushback(response);
    throw pushback?.kind === 'slow-down' && pushback.retryAfterSeconds ? markPushback(error, pushback) : error;
  };
  return withRetry(attemptSnapshotDownload, {
    ...createJitteredTiming(timing, ports.signal),
    delays: RETRY_DELAYS_SECONDS,
    isRetryable: (error) => error === transientError,
  });
}

function buildSnapshotQuery({ at, isForced, migrationId }: DataSnapshotRequest): URLSearchParams {
  return new URLSearchParams({
    timestamp: at,
    ...(migrationId !== undefined && { migration_id: migrationId }),
    ...(isForced && { force: 'true' }),
  });
}

async function storeMigrationDump<T>(
  body: AsyncIterable<Uint8Array>,
  endpoint: string,
  { store, check }: DumpHandlers<T>,
): Promise<{ readonly stored: T; readonly facts: DumpFacts }> {
  let facts: DumpFacts | undefined;
  const throwInvalidDump = (why: string): never => {
    throw new NotASnapshot(endpoint, why);
  };
  const stored = await store(
    extractMigrationDump(body, throwInvalidDump, (found) => {
      check(found);
      facts = found;
    }),
  );
  if (facts === undefined) throw new TypeError('a dump was stored that was not read to its end');
  return { stored, facts };
}

/** Splice uses one HTTP status for several errors, so they are told apart by the error name in the body. */
const getErrorText = ({ body }: HttpResponse): string => body.toString('latin1', 0, 10_000);
const isTimeNotReached = (response: HttpResponse): boolean =>
  getErrorText(response).includes('INVALID_ACS_SNAPSHOT_TIMESTAMP');

/** Any other 429 is rate limiting. A 503 means that the participant is pruning or starting. */
const isRetryable = (response: HttpResponse): boolean =>
  (response.status === 429 && !isTimeNotReached(response)) || response.status === 503;

async function diagnoseSnapshotFailure(
  api: ValidatorApi,
  endpoint: string,
  { at }: DataSnapshotRequest,
  response: HttpResponse,
  http: Http,
  { signal }: NodePorts,
): Promise<LedgerholdError> {
  const { status } = response;
  if (status === 429 && isTimeNotReached(response)) return new StateNotReached(endpoint, at);
  if (status === 400 && getErrorText(response).includes('UNAVAILABLE_ACS_SNAPSHOT'))
    return new StatePruned(endpoint, at);
  if (status === 400 || status === 409) return new SnapshotRefused(endpoint, status);
  if (status === 401 || status === 403) return new NotAnAdministrator(endpoint, status);
  if (status === 504) return new SnapshotCutOff(endpoint);
  if (status === 429 || status >= 500) return new ValidatorFailed(endpoint, status);
  if (![404, 405, 410].includes(status)) return new NotASnapshot(endpoint, `the status is ${status}`);
  const version = await fetchAppVersion(api.url, http, signal);
  return version !== undefined && supportsRollForwardRecovery(version)
    ? new SnapshotsEnded(api.url, version)
    : new SnapshotNotServed(endpoint, status);
}
