import * as z from 'zod';
import { type Digest, toCanonicalBytes } from '#core/canonical.ts';
import type { Sha256 } from '#core/names.ts';
import { describeJsonError, tryParseJson } from '#core/parsing/json.ts';
import { type IdentityKeys, readIdentityKeys } from './identity-keys.ts';

/** Whether a text is canonical Base64. Overwrites the decoded bytes, because they may be a key. */
export function isBase64(text: string): boolean {
  const bytes = Buffer.from(text, 'base64');
  const same = bytes.length > 0 && bytes.toString('base64') === text;
  bytes.fill(0);
  return same;
}

const Base64 = z.string().refine(isBase64);
/** Key names are optional in Canton, and Splice may write `null` for a missing one. */
const KeyName = z.string().nullish();
const PlainKey = z.object({ keyPair: Base64, name: KeyName });
const KmsKey = z.object({
  type: z.enum(['signing', 'encryption']),
  keyId: z.string().min(1),
  name: KeyName,
});

/** `NodeIdentitiesDump` from Splice's OpenAPI (validator-internal, 0.3 to 0.7). Ignores unknown fields. */
export const IdentitiesDump = z.object({
  id: z.string().regex(/^PAR::.+::1220[0-9a-f]{64}$/),
  keys: z.array(z.union([PlainKey, KmsKey])).min(1),
  authorizedStoreSnapshot: Base64,
  version: z.string().max(100).optional(),
});
export type IdentitiesDump = z.infer<typeof IdentitiesDump>;

/** A participant has a key for each purpose. The end of a key's name says which. */
const PURPOSES = ['namespace', 'signing', 'encryption'] as const;

/** The smallest known real dump has 2.5 kB. */
const MIN_BYTES = 1024;

/** The non-secret facts about a validator's identities dump, which may be printed and stored unencrypted. */
export interface IdentitiesFacts {
  readonly id: string;
  /** `plaintext`: whoever has the dump can act as the participant. `kms`: the dump is useless without its KMS keys. */
  readonly class: 'plaintext' | 'kms';
  readonly keys: number;
  /** KMS ids of the keys, sorted. */
  readonly kmsKeys: readonly string[];
  /** Digest of id and keys only, because `authorizedStoreSnapshot` is different at each call. */
  readonly fingerprint: Sha256;
  readonly version: string | undefined;
  readonly keyState: IdentityKeys;
}

/** Validates a dump and returns its public facts. The reason passed to `fail` never quotes the body. */
export function parseIdentitiesFacts(body: Uint8Array, digest: Digest, fail: (why: string) => never): IdentitiesFacts {
  const dump = parseIdentitiesDump(body, fail);
  const plain = dump.keys.filter((key) => 'keyPair' in key).length;
  if (plain !== 0 && plain !== dump.keys.length) fail('some of its keys are plain text and some are in KMS');
  const missing = listMissingKeyPurposes(dump.keys);
  if (missing.length > 0) fail(`it has no key for ${missing.join(', ')}`);
  return {
    id: dump.id,
    class: plain === 0 ? 'kms' : 'plaintext',
    keys: dump.keys.length,
    kmsKeys: dump.keys.flatMap((key) => ('keyId' in key ? [key.keyId] : [])).toSorted(),
    fingerprint: computeFingerprint(dump, digest),
    version: dump.version,
    keyState: readIdentityKeys(dump),
  };
}

export function parseIdentitiesDump(body: Uint8Array, fail: (why: string) => never): IdentitiesDump {
  const json = tryParseJson(body, { fatal: true });
  if (json === undefined) {
    const isHtml = /^\s*</.test(Buffer.from(body.subarray(0, 100)).toString('latin1'));
    fail(isHtml ? 'it is HTML' : `it is not JSON: ${describeJsonError(body)}`);
  }

  const parsed = IdentitiesDump.safeParse(json);
  if (!parsed.success) fail(`its field ${formatIssuePath(parsed.error)} is missing or has a wrong value`);
  if (body.length < MIN_BYTES) fail(`it has only ${body.length} bytes`);
  return parsed.data;
}

/** Returns only the path of the first invalid field, never its value, which may be a key. */
export function formatIssuePath(error: z.ZodError): string {
  const path = error.issues[0]?.path ?? [];
  return path.length === 0 ? 'at the top' : path.join('.');
}

/** A key without a purpose in its name may have any purpose. */
export function listMissingKeyPurposes(keys: IdentitiesDump['keys']): string[] {
  const named = keys.map(({ name }) => PURPOSES.find((purpose) => new RegExp(`(?:^|-)${purpose}$`).test(name ?? '')));
  const missing = PURPOSES.filter((purpose) => !named.includes(purpose));
  const unnamedCount = named.filter((purpose) => purpose === undefined).length;
  return missing.length > unnamedCount ? missing : [];
}

function computeFingerprint({ id, keys }: IdentitiesDump, digest: Digest): Sha256 {
  const sorted = keys.map((key) => Buffer.from(toCanonicalBytes(key)).toString()).toSorted();
  const bytes = toCanonicalBytes({ id, keys: sorted });
  const result = digest(bytes);
  bytes.fill(0);
  return result;
}
