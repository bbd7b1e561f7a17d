import { createCipheriv, createHmac } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { tryOrUndefined } from '#core/errors.ts';
import type { AnyWrite } from './ports.ts';
import { packStatements } from './statements.ts';

/*
 * A rune is an API token of lightningd, and can permit spending. It is a secret code of 32 bytes followed by its
 * restrictions, in base64url. A sealed rune has that code encrypted, and one more restriction: a comment with a tag that
 * authenticates the rune and is the cipher's IV. So sealing is deterministic, as a repeated write needs it, and
 * lightningd can list a rune that is still sealed, but does not accept it.
 */

const CODE_BYTES = 32;
const TAG_BYTES = 16;
const SEAL_PREFIX = '&ledgerholdsealed#';
const SEAL = new RegExp(`${SEAL_PREFIX}([0-9a-f]{${2 * TAG_BYTES}})$`);

/** The first seals, and each may unseal. The replica has none of them. */
export type RuneKeys = readonly [Buffer, ...Buffer[]];

/** Every recovery has `hsm_secret`. A node with a remote signer lacks that file, and uses the plugin's key. */
export function readRuneKeys(folder: string, pluginKey: string): RuneKeys {
  const deriveKey = (secret: Buffer | string): Buffer =>
    createHmac('sha512', secret).update('ledgerhold/lightning-runes/1').digest();

  const secret = tryOrUndefined(() => readFileSync(join(folder, 'hsm_secret')));
  if (secret === undefined || secret.length === 0) return [deriveKey(pluginKey)];
  return [deriveKey(secret), deriveKey(pluginKey)];
}

interface Rune {
  readonly code: Buffer;
  /** Without the seal. One character for each byte. */
  readonly restrictions: string;
  /** Undefined unless it is sealed. */
  readonly tag: Buffer | undefined;
}

function parseRune(text: string): Rune {
  const bytes = Buffer.from(text, 'base64url');
  const restrictions = bytes.toString('latin1', CODE_BYTES);
  const tag = SEAL.exec(restrictions)?.[1];
  return {
    code: bytes.subarray(0, CODE_BYTES),
    restrictions: restrictions.replace(SEAL, ''),
    tag: tag === undefined ? undefined : Buffer.from(tag, 'hex'),
  };
}

/** lightningd pads its base64url, which Node.js does not. */
function formatRune(code: Buffer, restrictions: string): string {
  const bytes = Buffer.concat([code, Buffer.from(restrictions, 'latin1')]);
  return bytes.toString('base64').replaceAll('+', '-').replaceAll('/', '_');
}

const computeTag = (key: Buffer, code: Buffer, restrictions: string): Buffer =>
  createHmac('sha256', key.subarray(0, 32)).update(code).update(restrictions, 'latin1').digest().subarray(0, TAG_BYTES);

/** Encrypts, and also decrypts. */
const applyCipher = (key: Buffer, tag: Buffer, code: Buffer): Buffer =>
  createCipheriv('aes-256-ctr', key.subarray(32), tag).update(code);

export const isRuneSealed = (text: string): boolean => parseRune(text).tag !== undefined;

/** What a rune and its sealed form have in common. */
export const getRuneRestrictions = (text: string): string => parseRune(text).restrictions;

/** Leaves a sealed rune as it is, and also a text that is too short to be a rune. */
export function sealRune(text: string, [key]: RuneKeys): string {
  const { code, restrictions, tag: existingTag } = parseRune(text);
  if (existingTag !== undefined || code.length < CODE_BYTES) return text;

  const tag = computeTag(key, code, restrictions);
  return formatRune(applyCipher(key, tag, code), `${restrictions}${SEAL_PREFIX}${tag.toString('hex')}`);
}

/** Leaves the text as it is unless one of these keys has sealed it. */
export function unsealRune(text: string, keys: RuneKeys): string {
  const { code: encrypted, restrictions, tag } = parseRune(text);
  if (tag === undefined) return text;

  for (const key of keys) {
    const code = applyCipher(key, tag, encrypted);
    if (computeTag(key, code, restrictions).equals(tag)) return formatRune(code, restrictions);
  }
  return text;
}

/** Anchored, so that a user's text in another table never matches. */
const WRITES_RUNES = /^\s*(?:INSERT|REPLACE|UPDATE)(?: OR \w+)?(?: INTO)? runes\b/i;
const RUNE_LITERAL = /(?<=')[\w-]{43,}={0,2}(?=')/g;
/** Enough of a statement for `WRITES_RUNES`. */
const STATEMENT_START_BYTES = 64;

/** Seals the runes that a write stores. Any other write is returned as it is, and no key is read for it. */
export async function sealRunesInWrite(write: AnyWrite, readKeys: () => Promise<RuneKeys>): Promise<AnyWrite> {
  const { version } = write;
  const sealStatement = (statement: string, keys: RuneKeys): string =>
    WRITES_RUNES.test(statement) ? statement.replace(RUNE_LITERAL, (rune) => sealRune(rune, keys)) : statement;

  if ('statements' in write) {
    // Each use of a rune updates its time, without a literal.
    if (!write.statements.some((statement) => WRITES_RUNES.test(statement) && statement.includes("'"))) return write;
    const keys = await readKeys();
    return { version, statements: write.statements.map((statement) => sealStatement(statement, keys)) };
  }

  const { packed } = write;
  const ranges = findRuneStatements(packed);
  if (ranges.length === 0) return write;

  const keys = await readKeys();
  const parts: Buffer[] = [];
  let copied = 0;
  for (const { start, end } of ranges) {
    const sealed = sealStatement(packed.toString('utf8', start + 4, end), keys);
    parts.push(packed.subarray(copied, start), packStatements([sealed]));
    copied = end;
  }
  return { version, packed: Buffer.concat([...parts, packed.subarray(copied)]) };
}

/** Each range includes the statement's length prefix. A large write has too many statements to decode them all. */
function findRuneStatements(packed: Buffer): { readonly start: number; readonly end: number }[] {
  if (!packed.includes(' runes')) return [];

  const ranges = [];
  for (let start = 0, end = 0; start < packed.length; start = end) {
    end = start + 4 + packed.readUInt32BE(start);
    const beginning = packed.toString('latin1', start + 4, Math.min(end, start + 4 + STATEMENT_START_BYTES));
    if (WRITES_RUNES.test(beginning)) ranges.push({ start, end });
  }
  return ranges;
}
