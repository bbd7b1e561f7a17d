import { hash } from 'node:crypto';
import { removeSecrets } from '#config/yaml/without-secrets.ts';
import { parseAllowedMachine } from '#core/aws/allowed-asl.ts';
import type { Sha256 } from '#core/names.ts';
import { createCalendar } from '#core/time/calendar.ts';
import { createSchedule } from '#core/time/schedule.ts';
import { readWorkflowDefinition } from '#features/backup/run-backup.ts';
import { memoize } from '#io/async/memoize.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { computeKeyFingerprint, toCanonicalPem, verifySignature } from '#io/crypto/signatures.ts';
import { createKeyFileSigner } from '#local/keys/key-file-signer.ts';
import { createKeccak256 } from '#protocols/ethereum/blocks/keccak.ts';
import { parseCanonicalDocument, readDocument } from '#vault/logs/documents.ts';
import { generateKeys } from '../sets/toy-sets.ts';
import { replaceFunction } from './replace-function.ts';
import { storedBytes } from './store.ts';

/**
 * Speeds up scenarios without changing results: caches pure functions, and signs with a keyed hash instead of ECDSA.
 */
export async function installShortcuts(): Promise<void> {
  const [backup, chain] = await Promise.all([readWorkflowDefinition('backup'), readWorkflowDefinition('chain')]);
  replaceFunction(readWorkflowDefinition, () => async (name) => ({ backup, chain })[name]);
  replaceFunction(parseAllowedMachine, (real) => memoize(real));
  const keccak = await createKeccak256();
  replaceFunction(createKeccak256, () => async () => keccak);
  replaceFunction(computeKeyFingerprint, (real) => memoize(real));
  replaceFunction(toCanonicalPem, (real) => memoize(real));

  replaceFunction(createCalendar, (real) => memoize(real));
  // Every scenario is in UTC.
  replaceFunction(createSchedule, (real) => memoize((everySeconds: number) => real(everySeconds, 'UTC')));
  replaceFunction(removeSecrets, (real) => memoize(real));

  const digests = new WeakMap<Uint8Array, Sha256>();
  replaceFunction(sha256, () => (bytes) => {
    const digest = digests.get(bytes) ?? (hash('sha256', bytes) as Sha256);
    if (storedBytes.has(bytes)) digests.set(bytes, digest);
    return digest;
  });
  const documents = new WeakMap<Uint8Array, { readonly schema: unknown; readonly value: unknown }>();
  replaceFunction(parseCanonicalDocument, (real) => (key, bytes, schema) => {
    const known = documents.get(bytes);
    const value = known?.schema === schema ? known.value : real(key, bytes, schema);
    if (storedBytes.has(bytes)) documents.set(bytes, { schema, value });
    return value;
  });

  replaceFunction(readDocument, (real) => async (vault, key, schema) => {
    const bytes = await vault.get(key);
    if (bytes === undefined) return undefined;
    const known = documents.get(bytes);
    if (known?.schema === schema) return { key, bytes, sha256: sha256(bytes), value: known.value };
    const read = await real(vault, key, schema);
    if (read !== undefined && storedBytes.has(read.bytes)) documents.set(read.bytes, { schema, value: read.value });
    return read;
  });

  const { signer, publicKey } = generateKeys();
  const sign = (pem: string, bytes: Uint8Array) => Buffer.from(`${computeKeyFingerprint(pem)}${sha256(bytes)}`);
  replaceFunction(createKeyFileSigner, () => async () => ({
    ...signer,
    sign: async (bytes) => sign(publicKey, bytes),
  }));
  replaceFunction(verifySignature, () => (pem, bytes, signature) => sign(pem, bytes).equals(signature));
}
