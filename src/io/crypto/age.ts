import { hkdfSync, randomBytes } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import {
  Decrypter,
  Encrypter,
  generateX25519Identity,
  type Identity,
  identityToRecipient,
  type Recipient,
} from 'age-encryption';
import { defineError, LedgerholdError } from '#core/errors.ts';
import { assertStorable, type SizeLimit } from '#core/parsing/stored-limits.ts';
import type { ByteFilter, Encryption } from '#core/ports.ts';
import { splitOffHead } from '../streams/chunks.ts';
import { decryptStream, encryptStream, isKmsEnvelope, KMS_ENVELOPE_MAGIC, type StreamKey } from './sealed-stream.ts';

/**
 * The age format, version 1 (age-encryption.org/v1, C2SP). The library `age-encryption` makes keys and headers.
 * `node:crypto` encrypts the payload, because the library's own cipher is several times slower.
 */
const NONCE_BYTES = 16;
/** Size of the payload that the library writes after the header for empty input: a nonce and one tag. */
const EMPTY_PAYLOAD_BYTES = NONCE_BYTES + 16;
/** Enough for about forty post-quantum recipients. */
const HEADER_LIMIT: SizeLimit = {
  name: 'an age header',
  maxBytes: 65_536,
  remedy: 'Name fewer `encryption.recipients`: about 650 fit, or 40 post-quantum ones.',
};

/**
 * Encrypts for all recipients (`age1…`). Any one of their identities can decrypt. Throws `InvalidRecipient` at once,
 * not only when bytes are read.
 */
export function createAgeEncryption(recipients: readonly string[]): Encryption {
  if (recipients.length === 0) throw new InvalidRecipient('there is no recipient to encrypt for');
  for (const recipient of recipients) addRecipient(new Encrypter(), recipient);
  return { encoding: 'age', recipients, filter: () => (source) => encryptToRecipients(source, recipients) };
}

/** Decrypts with one identity of another kind than age's own. Rejects like `createAgeDecryption`'s filter. */
export const decryptWithCustomIdentity = (source: AsyncIterable<Uint8Array>, identity: Identity) =>
  decrypt(source, [identity]);

/**
 * Decrypts with the identities in the text of an age identity file (one on each line, `#` starts a comment). Throws
 * `InvalidIdentity`. The filter throws `WrongIdentity` or `AgeDamaged`, and yields only authenticated bytes.
 */
export function createAgeDecryption(identityFile: string): ByteFilter {
  const identities = listIdentities(identityFile);
  if (identities.length === 0) throw new InvalidIdentity('it has no identity');
  for (const identity of identities) addIdentity(new Decrypter(), identity);
  return (source) => decrypt(source, identities);
}

function listIdentities(identityFile: string): string[] {
  const lines = identityFile.split('\n').map((line) => line.trim());
  return lines.filter((line) => line !== '' && !line.startsWith('#'));
}

/** The public keys of the identities in a valid identity file. */
export const listAgeRecipients = (identityFile: string): Promise<string[]> =>
  Promise.all(listIdentities(identityFile).map((identity) => identityToRecipient(identity)));

/** Generates a key pair. `identity` is the private key. */
export async function generateAgeIdentity(): Promise<{ readonly identity: string; readonly recipient: string }> {
  const identity = await generateX25519Identity();
  return { identity, recipient: await identityToRecipient(identity) };
}

/** Like the filter of `createAgeEncryption`. Also takes recipients of another kind than age's own. */
export async function* encryptToRecipients(
  source: AsyncIterable<Uint8Array>,
  recipients: readonly (string | Recipient)[],
): AsyncIterable<Uint8Array> {
  const { header, fileKey } = await createHeaderAndFileKey(recipients);
  const nonce = randomBytes(NONCE_BYTES);
  const stream = consumeFileKey(fileKey, nonce);
  try {
    assertStorable('the encryption header', header.length + NONCE_BYTES, HEADER_LIMIT);
    yield Buffer.concat([header, nonce]);
    yield* encryptStream(source, stream);
  } finally {
    stream.key.fill(0);
  }
}

async function* decrypt(
  source: AsyncIterable<Uint8Array>,
  identities: readonly (string | Identity)[],
): AsyncIterable<Uint8Array> {
  const { head, rest } = await splitOffHead(source, findPayloadOffset, HEADER_LIMIT.maxBytes);
  let stream: StreamKey | undefined;
  try {
    if (head === undefined) throw new AgeDamaged('its encryption header is incomplete');
    if (isKmsEnvelope(head)) throw new WrongIdentity(identities.length, KMS_ONLY_REMEDY);
    const headerEnd = head.length - NONCE_BYTES;
    const fileKey = await decryptFileKey(head.subarray(0, headerEnd), identities);
    stream = consumeFileKey(fileKey, head.subarray(headerEnd));
    yield* decryptStream(rest, stream, (why) => new AgeDamaged(why));
  } finally {
    stream?.key.fill(0);
    // Closes the source if the header was refused. Does nothing if everything was read.
    await rest.return();
  }
}

/** Length of header and nonce. The line that starts with `---` ends the header. */
function findPayloadOffset(bytesSoFar: Buffer): number | undefined {
  if (isKmsEnvelope(bytesSoFar)) return KMS_ENVELOPE_MAGIC.length;
  const mac = bytesSoFar.indexOf('\n--- ');
  const end = mac === -1 ? -1 : bytesSoFar.indexOf('\n', mac + 1);
  return end === -1 ? undefined : end + 1 + NONCE_BYTES;
}

/**
 * The library gets one recipient that stands for all. It passes the file key only to recipients, and would refuse a
 * classic one beside any other kind, even beside KMS.
 */
async function createHeaderAndFileKey(
  recipients: readonly (string | Recipient)[],
): Promise<{ header: Uint8Array; fileKey: Uint8Array }> {
  const encrypter = new Encrypter();
  const captured: { fileKey?: Uint8Array } = {};
  encrypter.addRecipient({
    wrapFileKey: async (fileKey) => {
      captured.fileKey = fileKey;
      const stanzas = await Promise.all(parseRecipients(recipients).map(async (each) => each.wrapFileKey(fileKey)));
      return stanzas.flat();
    },
  });
  // Given bytes instead of a stream, the library would load Node's HTTP client to collect its output.
  const empty = await buffer(await encrypter.encrypt(ReadableStream.from<Uint8Array>([])));
  if (captured.fileKey === undefined) throw new TypeError('age-encryption did not show the file key to a recipient');
  return { header: empty.subarray(0, -EMPTY_PAYLOAD_BYTES), fileKey: captured.fileKey };
}

/** The library exports neither its parser nor its classes of recipients, so this reads a private field. */
function parseRecipients(recipients: readonly (string | Recipient)[]): Recipient[] {
  const parser = new Encrypter();
  for (const recipient of recipients) parser.addRecipient(recipient);
  return parser['recipients'] as Recipient[];
}

async function decryptFileKey(header: Uint8Array, identities: readonly (string | Identity)[]): Promise<Uint8Array> {
  const decrypter = new Decrypter();
  for (const identity of identities) decrypter.addIdentity(identity);
  let unmatched = false;
  // The library tries this dummy identity last, so it runs only if no real identity matches.
  decrypter.addIdentity({
    unwrapFileKey: () => {
      unmatched = true;
      return null;
    },
  });
  try {
    return await decrypter.decryptHeader(header);
  } catch (cause) {
    if (cause instanceof LedgerholdError) throw cause;
    if (unmatched) throw new WrongIdentity(identities.length);
    throw new AgeDamaged('its encryption header has changed', { cause });
  }
}

/** Derives the payload's key, and overwrites the file key, which is no longer needed. */
function consumeFileKey(fileKey: Uint8Array, nonce: Uint8Array): StreamKey {
  const key = new Uint8Array(hkdfSync('sha256', fileKey, nonce, 'payload', 32));
  fileKey.fill(0);
  return { cipher: 'chacha20-poly1305', key };
}

function addRecipient(encrypter: Encrypter, recipient: string): void {
  try {
    encrypter.addRecipient(recipient);
  } catch {
    const plugin = parsePluginName(recipient);
    if (plugin !== undefined) throw createPluginRecipientError(plugin, recipient);
    // Do not quote the text or add the cause: it may be an identity that was given by mistake.
    const what = recipient.startsWith('age1') ? `'${recipient}'` : 'a text that does not start with age1';
    throw new InvalidRecipient(`${what} is not an age recipient`);
  }
}

/** Returns the plugin name in `age1<plugin>1…`. `pq`, `tag` and `tagpq` are built into age, and are not plugins. */
const parsePluginName = (recipient: string): string | undefined =>
  /^age1(?!(?:pq|tag|tagpq)1)([a-z0-9-]+)1[a-z0-9]+$/.exec(recipient)?.[1];

const createPluginRecipientError = (plugin: string, recipient: string) =>
  new InvalidRecipient(
    `'${recipient}' is a recipient of the age plugin ${plugin}, and plugins are not supported`,
    'Make an ordinary key pair (`age-keygen -o identity.txt`) and give its recipient here. ' +
      `Then protect the identity with the plugin: \`age -r ${recipient} -o identity.txt.age identity.txt\`, and delete identity.txt.`,
  );

function addIdentity(decrypter: Decrypter, identity: string): void {
  try {
    decrypter.addIdentity(identity);
  } catch {
    // Without the cause, because the library's messages quote the secret.
    const isPlugin = identity.startsWith('AGE-PLUGIN-');
    throw new InvalidIdentity(
      isPlugin
        ? 'it has an identity of an age plugin, and plugins are not supported'
        : 'it has a line that is not an age identity',
    );
  }
}

export const InvalidRecipient = defineError(
  'InvalidRecipient',
  'usage',
  (
    message: string,
    remedy = 'Give encryption.recipients or --recipient public keys as `age-keygen -y identity.txt` prints them (age1…).',
  ) => [message, remedy],
);

export const InvalidIdentity = defineError('InvalidIdentity', 'usage', (why: string) => [
  `the file of --identity is not a decryption key: ${why}`,
  'Give identity.txt from `init`, or a file from `age-keygen`: it has a line that starts with AGE-SECRET-KEY-1, and no passphrase.',
]);

/** A damaged header can cause this error too. The file's digest tells the two cases apart. */
export const WrongIdentity = defineError(
  'WrongIdentity',
  'usage',
  (
    count: number,
    remedy = 'Give --identity the key whose recipient was in the config when the backup was made. If this is that key, run `ledgerhold verify`.',
  ) => [
    count === 1 ? 'this decryption key does not open it' : `none of these ${count} decryption keys opens it`,
    remedy,
  ],
);

const KMS_ONLY_REMEDY = 'The file was encrypted on AWS without recipients: use --identity kms.';

export const AgeDamaged = defineError('AgeDamaged', 'violation', (why: string, options?: ErrorOptions) => [
  why,
  'Use the copy in the second vault, or an older backup: `ledgerhold verify --all` shows which are intact.',
  options,
]);
