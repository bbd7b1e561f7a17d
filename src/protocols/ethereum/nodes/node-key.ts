import { createPrivateKey } from 'node:crypto';
import { tryOrUndefined } from '#core/errors.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { deriveNodeId } from './node-id.ts';

export interface NodeKey {
  /** The 64 digits of a client's key file. */
  readonly hex: string;
  readonly id: string;
  /** The name of its field, if the value is JSON. Dots join nested names. */
  readonly field?: string;
}

/**
 * Finds the private keys in the value of a secret: hexadecimal digits, PEM, or DER as it is or in base64, which is how
 * KMS returns a key pair. Several may be values in JSON, or follow each other.
 * `knownIds` tell Besu's other curve from the usual one.
 */
export function findNodeKeys(value: Uint8Array, knownIds: readonly string[] = []): NodeKey[] {
  const text = new TextDecoder().decode(value).trim();
  const json = /^[{[]/.test(text) ? tryParseJson(text) : undefined;

  const fromTexts = json === undefined ? parseTexts(text, knownIds) : parseFields(json, [], knownIds);
  if (fromTexts.length > 0) return fromTexts;

  const fromBytes = parseDer(Buffer.from(value));
  return fromBytes === undefined ? [] : [fromBytes];
}

/** Far more than any secret has. It keeps the recursion within the stack. */
const MAX_DEPTH = 16;

function parseFields(value: unknown, path: readonly string[], knownIds: readonly string[]): NodeKey[] {
  if (typeof value === 'string') return parseTexts(value, knownIds).map((key) => ({ ...key, field: path.join('.') }));
  if (typeof value !== 'object' || value === null || path.length >= MAX_DEPTH) return [];

  return Object.entries(value).flatMap(([name, inner]) => parseFields(inner, [...path, name], knownIds));
}

const PEM_OR_DIGITS = /-----BEGIN[^-]*-----[^-]*-----END[^-]*-----|\b(?:0x)?[0-9a-f]{64}\b/gi;

const parseTexts = (text: string, knownIds: readonly string[]): NodeKey[] =>
  (text.match(PEM_OR_DIGITS) ?? [text.trim()]).flatMap((each) => parseText(each, knownIds) ?? []);

function parseText(text: string, knownIds: readonly string[]): NodeKey | undefined {
  const usualId = deriveNodeId(text);
  if (usualId !== undefined) {
    const id = knownIds.find((known) => deriveNodeId(text, known) === known) ?? usualId;
    return { hex: text.slice(-64).toLowerCase(), id };
  }

  return text.startsWith('-----BEGIN') ? importKey(text) : parseDer(Buffer.from(text, 'base64'));
}

const parseDer = (key: Buffer): NodeKey | undefined =>
  importKey({ key, format: 'der', type: 'pkcs8' }) ?? importKey({ key, format: 'der', type: 'sec1' });

function importKey(input: Parameters<typeof createPrivateKey>[0]): NodeKey | undefined {
  const { crv, d, x, y } = tryOrUndefined(() => createPrivateKey(input).export({ format: 'jwk' })) ?? {};
  if (crv !== 'secp256k1' && crv !== 'P-256') return undefined;

  const toHex = (digits = '') => Buffer.from(digits, 'base64url').toString('hex');
  return { hex: toHex(d), id: toHex(x) + toHex(y) };
}
