/**
 * Parses JSON, or returns undefined if the input is none. The parser's error is dropped on purpose: it quotes the input,
 * which may contain private keys. `fatal`: bytes must be valid UTF-8.
 */
export function tryParseJson(input: string | Uint8Array | ArrayBuffer | undefined, { fatal = false } = {}): unknown {
  try {
    return JSON.parse(typeof input === 'string' ? input : new TextDecoder('utf-8', { fatal }).decode(input));
  } catch {
    return undefined;
  }
}
