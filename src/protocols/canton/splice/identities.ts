import { LedgerholdError } from '#core/errors.ts';
import { toInstant } from '#core/names.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { AbsentIdentities, toIdentitiesReading } from '#core/sets/absent-identities.ts';
import type { Reading } from '#core/sets/positions.ts';
import type { Artifact, Captured } from '#core/sets/receipts.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { attributeToGateway } from '#io/http/gateway.ts';
import type { Http, HttpResponse } from '#io/http/http.ts';
import { type Auth, createTokenProvider, sendWithToken } from '#io/http/oauth.ts';
import { withRateLimitRetry } from '#io/http/paced-http.ts';
import type { TokenCache } from '#io/http/token-cache.ts';
import { readUnlessDamaged } from '../../shared/readings.ts';
import { fetchReadiness } from './app-status.ts';
import {
  AppNotReady,
  ForeignParticipant,
  IdentitiesNotServed,
  KeysNotGivenOut,
  NotAnAdministrator,
  NotIdentities,
  ValidatorFailed,
} from './identities-errors.ts';
import { type IdentitiesFacts, parseIdentitiesFacts } from './identities-schema.ts';
import { buildExportNotes } from './outdated-export.ts';
import { describeTokenAudience } from './token-audience.ts';

/** Address of a validator's identities, and their expected owner. */
export interface IdentitiesApi {
  /** Base of the validator's API, such as `https://wallet.validator.example.com/api/validator`. */
  readonly url: string;
  readonly auth: Auth;
  /** The participant id that the fetched identities must have. Undefined at the first capture, when it is unknown. */
  readonly registered?: string | undefined;
}

export interface IdentitiesPorts {
  /** HTTP client that is restricted to the validator's API and its token server. */
  readonly http: Http;
  readonly now: () => Date;
  readonly signal?: AbortSignal;
  readonly tokens?: TokenCache | undefined;
}

/** Validated identities. `body` has the original bytes; the caller must overwrite it after use. */
export interface Identities extends IdentitiesFacts {
  readonly body: Buffer;
}

/** Encrypts and stores the bytes, and must not keep them. */
export type StoreSecret = (
  bytes: Uint8Array,
  form: { readonly content: 'splice-identities-json'; readonly compress: boolean },
) => Promise<Artifact>;

export function getIdentitiesEndpoint({ url }: { readonly url: string }): string {
  return `${url.replace(/\/+$/, '')}/v0/admin/participant/identities`;
}

/**
 * Fetches and validates the identities. `spec/ledgers/splice.md` lists all errors with their exit codes.
 */
export async function fetchIdentities(
  source: IdentitiesApi,
  { http, now, signal, tokens }: IdentitiesPorts,
): Promise<Identities> {
  const endpoint = getIdentitiesEndpoint(source);
  const aborting = signal === undefined ? {} : { signal };
  const provider = createTokenProvider(source.auth, endpoint, http, now, tokens);
  const { response, token } = await sendWithToken(provider, signal, (headers) =>
    withRateLimitRetry(http)(endpoint, { headers, ...aborting }),
  );
  try {
    if (response.status === 401 || response.status === 403)
      throw new NotAnAdministrator(endpoint, response.status, describeTokenAudience(token, source.auth));
    if (NOT_SERVED_STATUSES.includes(response.status)) {
      const { readiness } = await fetchReadiness(source.url, http, signal);
      if (readiness === 'not-ready') throw new AppNotReady(endpoint, response.status);
      throw new IdentitiesNotServed(endpoint, response.status, readiness === 'ready');
    }
    const facts = validateIdentitiesResponse(endpoint, response, source.registered);
    return { ...facts, body: response.body };
  } catch (error) {
    const failure = attributeIdentitiesFailure(error, endpoint, response);
    response.body.fill(0);
    throw failure;
  }
}

/** Names a proxy that has answered, unless the app's readiness has already explained the failure. */
export const attributeIdentitiesFailure = (error: unknown, endpoint: string, response: HttpResponse): unknown =>
  error instanceof LedgerholdError && !(error instanceof AppNotReady)
    ? attributeToGateway(error, endpoint, response)
    : error;

const NOT_SERVED_STATUSES: readonly number[] = [404, 405, 410];

export function isJsonObject(body: Buffer): boolean {
  const json = tryParseJson(body.toString());
  return typeof json === 'object' && json !== null;
}

function validateIdentitiesResponse(
  endpoint: string,
  { status, body }: HttpResponse,
  expectedParticipantId: string | undefined,
): IdentitiesFacts {
  // Splice responds with 400 and a JSON object if the participant refuses. A 400 from another server looks different.
  if (status === 400 && isJsonObject(body)) throw new KeysNotGivenOut(endpoint, status);
  if (status === 429 || status >= 500) throw new ValidatorFailed(endpoint, status);
  const throwNotIdentities = (why: string): never => {
    throw new NotIdentities(endpoint, why);
  };
  if (status !== 200) throwNotIdentities(`the status is ${status}`);
  const facts = parseIdentitiesFacts(body, sha256, throwNotIdentities);
  if (expectedParticipantId !== undefined && facts.id !== expectedParticipantId)
    throw new ForeignParticipant(endpoint, facts.id, expectedParticipantId);
  return facts;
}

/**
 * Fetches, validates and stores a validator's identities, then wipes the copy in memory. `store` gets only validated
 * bytes. If the identities are not available, the databases must still be backed up: `captureAbsence` then turns the
 * error into a capture that records their absence (default: rejects with the error).
 */
export async function captureIdentities(
  source: IdentitiesApi,
  calls: IdentitiesPorts,
  store: StoreSecret,
  captureAbsence: (why: LedgerholdError) => Promise<Captured> = (why) => Promise.reject(why),
): Promise<Captured> {
  const startedAt = toInstant(calls.now());
  const fetched = await catchFetchFailure(fetchIdentities(source, calls), calls.signal);
  if (fetched instanceof LedgerholdError) return captureAbsence(fetched);
  const { body, ...facts } = fetched;
  try {
    const artifact = await store(body, { content: 'splice-identities-json', compress: true });
    return { startedAt, endedAt: toInstant(calls.now()), artifacts: [artifact], ...describeIdentities(facts) };
  } finally {
    body.fill(0);
  }
}

/** Resolves to the error of a failed fetch, unless the run was aborted. */
export const catchFetchFailure = <T>(fetching: Promise<T>, signal?: AbortSignal): Promise<T | LedgerholdError> =>
  fetching.catch((error: unknown) => {
    signal?.throwIfAborted();
    if (error instanceof LedgerholdError) return error;
    throw error;
  });

/** Reads the participant's id from a stored dump. An invalid dump gives the status `unknown`. */
export function parseIdentitiesReading(body: Uint8Array): Reading {
  return readUnlessDamaged(Unreadable, () =>
    toIdentitiesReading(parseIdentitiesFacts(body, sha256, throwUnreadable).id),
  );
}

/** Parses the placeholder document that a set stores when its identities were not captured. */
export const parseAbsenceReading = (body: Uint8Array): Reading =>
  toIdentitiesReading(AbsentIdentities.parse(JSON.parse(Buffer.from(body).toString())).identity);

class Unreadable extends Error {}

function throwUnreadable(why: string): never {
  throw new Unreadable(`the identities cannot be read: ${why}`);
}

/** The fields for the receipt, which is public. */
export function describeIdentities(facts: IdentitiesFacts): Pick<Captured, 'reading' | 'versions' | 'notes'> {
  const { id, version, class: form, fingerprint, keys, kmsKeys, keyState } = facts;
  const kms = kmsKeys.length === 0 ? {} : { kmsKeys: kmsKeys.join(' ') };
  const notes = { class: form, fingerprint, keys: String(keys), ...kms, ...buildExportNotes(keyState) };
  return { reading: toIdentitiesReading(id), versions: version === undefined ? {} : { splice: version }, notes };
}
