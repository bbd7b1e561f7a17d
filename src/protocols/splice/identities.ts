import { LedgerholdError } from '../../core/errors.ts';
import type { Instant } from '../../core/names.ts';
import { AbsentIdentities, readingOfAbsence } from '../../core/sets/absent-identities.ts';
import type { Reading } from '../../core/sets/positions.ts';
import type { Artifact, Captured } from '../../core/sets/receipts.ts';
import { sha256 } from '../../io/digest.ts';
import type { Http, HttpAnswer } from '../../io/http.ts';
import { type Auth, bearerFor } from '../../io/oauth.ts';
import {
  ForeignParticipant,
  IdentitiesNotServed,
  KeysNotGivenOut,
  NotAnAdministrator,
  NotIdentities,
  ValidatorFailed,
} from './identities-errors.ts';
import { type IdentitiesFacts, readIdentities } from './identities-schema.ts';

/** Address of a validator's identities, and their expected owner. */
export interface IdentitiesSource {
  /** Base of the validator's API, such as `https://wallet.validator.example.com/api/validator`. */
  readonly url: string;
  readonly auth: Auth;
  /** The participant of this node. Unknown at the first capture. */
  readonly registered?: string | undefined;
}

export interface Calls {
  /** Can call only `url` and the token server. */
  readonly http: Http;
  readonly now: () => Date;
  readonly signal?: AbortSignal;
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

export function identitiesEndpoint({ url }: { readonly url: string }): string {
  return `${url.replace(/\/+$/, '')}/v0/admin/participant/identities`;
}

/**
 * Fetches and validates the identities. `docs/protocols/splice-identities.md` lists all errors with their exit codes.
 */
export async function fetchIdentities(source: IdentitiesSource, { http, now, signal }: Calls): Promise<Identities> {
  const endpoint = identitiesEndpoint(source);
  const aborting = signal === undefined ? {} : { signal };
  const token = await bearerFor(source.auth, endpoint, http, now)(signal);
  const answer = await http(endpoint, { headers: { authorization: `Bearer ${token}` }, ...aborting });
  try {
    const facts = validated(endpoint, answer, source.registered);
    return { ...facts, body: answer.body };
  } catch (error) {
    answer.body.fill(0);
    throw error;
  }
}

const NOT_THERE: readonly number[] = [404, 405, 410];

export function isJsonObject(body: Buffer): boolean {
  try {
    const json: unknown = JSON.parse(body.toString());
    return typeof json === 'object' && json !== null;
  } catch {
    return false;
  }
}

function validated(endpoint: string, { status, body }: HttpAnswer, registered: string | undefined): IdentitiesFacts {
  if (status === 401 || status === 403) throw new NotAnAdministrator(endpoint, status);
  if (NOT_THERE.includes(status)) throw new IdentitiesNotServed(endpoint, status);
  // If the participant refuses, Splice answers 400 with a JSON object. Other servers answer in another way.
  if (status === 400 && isJsonObject(body)) throw new KeysNotGivenOut(endpoint, status);
  if (status === 429 || status >= 500) throw new ValidatorFailed(endpoint, status);
  const refuse = (why: string): never => {
    throw new NotIdentities(endpoint, why);
  };
  if (status !== 200) refuse(`the status is ${status}`);
  const facts = readIdentities(body, sha256, refuse);
  if (registered !== undefined && facts.id !== registered) throw new ForeignParticipant(endpoint, facts.id, registered);
  return facts;
}

/**
 * Captures identities: fetches, validates and stores them, and overwrites our copy. `store` gets only validated bytes.
 * If the identities are not available, the databases must still be backed up: then `without` makes the capture from the
 * error (default: rejects with it).
 */
export async function captureIdentities(
  source: IdentitiesSource,
  calls: Calls,
  store: StoreSecret,
  without: (why: LedgerholdError) => Promise<Captured> = (why) => Promise.reject(why),
): Promise<Captured> {
  const startedAt = instant(calls.now());
  const fetched = await fetchIdentities(source, calls).catch((error: unknown) => {
    calls.signal?.throwIfAborted();
    if (error instanceof LedgerholdError) return error;
    throw error;
  });
  if (fetched instanceof LedgerholdError) return without(fetched);
  const { body, ...facts } = fetched;
  try {
    const artifact = await store(body, { content: 'splice-identities-json', compress: true });
    return {
      startedAt,
      endedAt: instant(calls.now()),
      artifacts: [artifact],
      reading: readingOf(facts),
      versions: facts.version === undefined ? {} : { splice: facts.version },
      notes: notesOf(facts),
    };
  } finally {
    body.fill(0);
  }
}

const readingOf = ({ id }: IdentitiesFacts): Reading => {
  return { status: 'known', role: 'identities', identity: id, counters: [] };
};

/** Reads a stored dump again. */
export function identitiesReading(body: Uint8Array): Reading {
  try {
    return readingOf(readIdentities(body, sha256, throwReason));
  } catch (error) {
    if (error instanceof Unreadable)
      return { status: 'unknown', reason: `the identities cannot be read: ${error.message}` };
    throw error;
  }
}

/** Reads the document that a set has instead of identities. */
export const absentReading = (body: Uint8Array): Reading =>
  readingOfAbsence(AbsentIdentities.parse(JSON.parse(Buffer.from(body).toString())));

class Unreadable extends Error {}

function throwReason(why: string): never {
  throw new Unreadable(why);
}

/** Notes for the receipt, which is public. */
function notesOf({ class: form, fingerprint, keys, kmsKeys }: IdentitiesFacts): Record<string, string> {
  const kms = kmsKeys.length === 0 ? {} : { kmsKeys: kmsKeys.join(' ') };
  return { class: form, fingerprint, keys: String(keys), ...kms };
}

const instant = (at: Date): Instant => at.toISOString() as Instant;
