import { isUtf8 } from 'node:buffer';

// A server's files have no declared encoding. So that they come back unchanged, a byte that is not part of valid UTF-8
// stands as the private character U+F700 plus its value. So does each byte of such a character in the original.

const ESCAPE_BASE = 0xf700;
const ESCAPED_BYTE = /([\uf780-\uf7ff])/;

/** In Latin-1: the bytes that may be one character of UTF-8, or else a single byte beyond ASCII. */
const SEQUENCE = /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[\x80-\xff]/g;

/** Decodes UTF-8, and keeps all other bytes for `encodeServerText`. */
export function decodeServerText(bytes: Buffer): string {
  return bytes.toString('latin1').replace(SEQUENCE, (found) => {
    const sequence = Buffer.from(found, 'latin1');
    const character = sequence.toString();
    if (isUtf8(sequence) && !ESCAPED_BYTE.test(character)) return character;
    return String.fromCharCode(...Array.from(sequence, (byte) => ESCAPE_BASE + byte));
  });
}

export function encodeServerText(text: string): Buffer {
  const encodePart = (part: string): Buffer =>
    ESCAPED_BYTE.test(part) ? Buffer.of(part.charCodeAt(0) - ESCAPE_BASE) : Buffer.from(part);
  return Buffer.concat(text.split(ESCAPED_BYTE).map(encodePart));
}
