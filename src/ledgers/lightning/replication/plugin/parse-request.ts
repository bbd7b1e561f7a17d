import { detachChunkBuffer } from '#io/streams/chunks.ts';
import { packStatements } from '../statements.ts';
import { GrowingBuffer } from './growing-buffer.ts';
import {
  BACKSLASH,
  findClosingQuote,
  isBlank,
  isEscaped,
  parseJson,
  parseMessage,
  QUOTE,
  type RpcMessage,
} from './messages.ts';

/*
 * An upgrade of lightningd can send hundreds of megabytes in one `db_write`. As strings, they would take several times
 * their size. So the statements of a large request are cut into slices, and `JSON.parse` reads one at a time.
 */

const SLICE_BYTES = 32 * 1024;
const COMMA = 0x2c;
const CLOSING_BRACKET = 0x5d;
/** Takes the place of the statements while the rest of the request is parsed. */
const PLACEHOLDER = 'the statements of a large request';

/** Throws where `parseMessage` does. The result may lack the statements. */
export const parseRequestWithoutStatements = (request: Buffer): RpcMessage =>
  parseInSlices(request, () => {}) ?? parseMessage(request);

/** Like `parseMessage`, but a large request's `writes` are a buffer of packed statements, for `freeGrownBytes`. */
export function parsePackedRequest(request: Buffer): RpcMessage {
  let packed: GrowingBuffer | undefined;
  /** Where the length of the last statement is. */
  let last = 0;
  const message = parseInSlices(request, (statements) => {
    const slice = packStatements(statements);
    // The first statement of a slice continues the last one of the slice before.
    packed?.bytes.writeUInt32BE(packed.bytes.readUInt32BE(last) + slice.readUInt32BE(), last);
    const added = packed === undefined ? slice : slice.subarray(4);
    (packed ??= new GrowingBuffer()).append(added);
    detachChunkBuffer(slice);
    if (statements.length > 1) last = packed.bytes.length - 4 - Buffer.byteLength(statements.at(-1) ?? '');
  });
  if (message === undefined) return parseMessage(request);
  return { ...message, params: { ...(message.params as object), writes: packed?.bytes } };
}

/** Undefined if the request is small, or if its `params.writes` is not found to be a list of strings. */
function parseInSlices(request: Buffer, onSlice: (statements: string[]) => void): RpcMessage | undefined {
  if (request.length <= SLICE_BYTES) return undefined;
  const key = /"writes"\s*:\s*\[/.exec(request.toString('latin1', 0, SLICE_BYTES));
  if (key === null) return undefined;
  const first = key.index + key[0].length;
  let from = first;
  let at = first;
  const parseSlice = (to: number, closing: string): void => {
    onSlice(parseJson(`${from === first ? '[' : '["'}${request.toString('utf8', from, to)}${closing}`) as string[]);
    from = to;
  };
  for (let byte = request[at]; byte !== CLOSING_BRACKET; byte = request[(at += 1)]) {
    if (byte === COMMA || (byte !== undefined && isBlank(byte))) continue;
    const end = byte === QUOTE ? findClosingQuote(request, at + 1) : -1;
    if (end === -1) return undefined;
    while (end - from > SLICE_BYTES) {
      let cut = Math.max(at + 1, from + SLICE_BYTES);
      while (cut < end && !isCharacterStart(request, from, cut)) cut += 1;
      parseSlice(cut, '"]');
    }
    at = end;
  }
  parseSlice(at, ']');
  const message = parseJson(
    `${request.toString('utf8', 0, first - 1)}"${PLACEHOLDER}"${request.toString('utf8', at + 1)}`,
  ) as RpcMessage;
  return (message.params as { readonly writes?: unknown } | null | undefined)?.writes === PLACEHOLDER
    ? message
    : undefined;
}

/** Whether a JSON string can be cut here: not within a UTF-8 sequence, an escape, or an escaped surrogate pair. */
function isCharacterStart(json: Buffer, knownStart: number, at: number): boolean {
  const byte = json[at] ?? 0;
  if (byte !== BACKSLASH) return (byte & 0xc0) !== 0x80 && !json.subarray(at - 5, at).includes(BACKSLASH);
  return !isEscaped(json, knownStart, at) && !/^\\ud[c-f]/i.test(json.toString('latin1', at, at + 4));
}
