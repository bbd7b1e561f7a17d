import { getErrorMessage } from '#core/errors.ts';
import { detachChunkBuffer } from '#io/streams/chunks.ts';
import { WriteRefused } from '../errors.ts';
import { MAX_FRAME_BYTES } from '../wire.ts';
import { GrowingBuffer } from './growing-buffer.ts';

/** A request, a notification (without `id`) or a response (without `method`) of JSON-RPC. */
export interface RpcMessage {
  /** The JSON-RPC request id: a string, or a number from old lightningd versions. Absent in notifications. */
  readonly id?: string | number;
  readonly method?: string;
  readonly params?: unknown;
}

export const QUOTE = 0x22;
export const BACKSLASH = 0x5c;
const isOpeningBracket = (byte: number): boolean => byte === 0x7b || byte === 0x5b;
const isClosingBracket = (byte: number): boolean => byte === 0x7d || byte === 0x5d;
export const isBlank = (byte: number): boolean => byte === 0x20 || (byte >= 0x09 && byte <= 0x0d);

/** Whether an odd number of backslashes is right before `at`. Looks back no further than `start`. */
export function isEscaped(json: Buffer, start: number, at: number): boolean {
  let before = at;
  while (before > start && json[before - 1] === BACKSLASH) before -= 1;
  return (at - before) % 2 === 1;
}

/** Finds the end of the JSON string that continues at `start`. Returns -1 if it does not end in these bytes. */
export function findClosingQuote(json: Buffer, start: number): number {
  let at = json.indexOf(QUOTE, start);
  while (at !== -1 && isEscaped(json, start, at)) at = json.indexOf(QUOTE, at + 1);
  return at;
}

export class MessageTooLarge extends RangeError {
  readonly sizeBytes: number;

  constructor(sizeBytes: number) {
    super(`a message of ${sizeBytes} bytes`);
    this.sizeBytes = sizeBytes;
  }
}

/**
 * Returns a function that splits a chunked stream of JSON objects by their braces, because the blank line that
 * lightningd writes after each is not guaranteed. The function throws at anything but whitespace between objects, and
 * throws `MessageTooLarge` at the end of such a message. It frees each chunk from the middle of a message.
 */
export function createMessageSplitter(maxBytes: number = MAX_FRAME_BYTES): (chunk: Buffer) => Buffer[] {
  let partial: GrowingBuffer | undefined;
  let size = 0;
  let depth = 0;
  let inString = false;
  /** 1 if a backslash at the end of the previous chunk escapes the first byte of the next. */
  let skipped = 0;
  const finishMessage = (rest: Buffer): Buffer => {
    if (size + rest.length > maxBytes) throw new MessageTooLarge(size + rest.length);
    partial?.append(rest);
    const message = partial?.bytes ?? Buffer.from(rest);
    partial = undefined;
    size = 0;
    return message;
  };
  return (chunk) => {
    const complete: Buffer[] = [];
    const { length } = chunk;
    if (length === 0) return complete;
    const isContinued = depth > 0;
    let from = 0;
    let at = skipped;
    for (skipped = 0; at < length; at += 1) {
      if (inString) {
        const end = findClosingQuote(chunk, at);
        inString = end === -1;
        if (inString && isEscaped(chunk, at, length)) skipped = 1;
        at = inString ? length : end;
        continue;
      }
      const byte = chunk[at] as number;
      if (isOpeningBracket(byte)) {
        if (depth === 0) from = at;
        depth += 1;
      } else if (depth === 0) {
        if (!isBlank(byte)) throw createNotJsonError(chunk.toString('latin1', at, at + 40));
      } else if (byte === QUOTE) inString = true;
      else if (isClosingBracket(byte)) {
        depth -= 1;
        if (depth === 0) complete.push(finishMessage(chunk.subarray(from, at + 1)));
      }
    }
    if (depth === 0) return complete;
    size += length - from;
    if (size <= maxBytes) (partial ??= new GrowingBuffer()).append(chunk.subarray(from));
    if (isContinued && complete.length === 0) detachChunkBuffer(chunk);
    return complete;
  };
}

const createNotJsonError = (detail: string) => new WriteRefused(`not JSON: ${detail}`, 'Install a newer Ledgerhold.');

/** Throws `WriteRefused`. Unlike `tryParseJson`, it reads the text only once: lightningd waits for each write. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    throw createNotJsonError(getErrorMessage(error));
  }
}

export const parseMessage = (message: Buffer): RpcMessage => parseJson(message.toString()) as RpcMessage;

/** lightningd expects a blank line after each message. */
export const serializeMessage = (message: Readonly<Record<string, unknown>>): string =>
  `${JSON.stringify({ jsonrpc: '2.0', ...message })}\n\n`;

/** Serializes a notification that adds a line to lightningd's log. */
export const serializeLogMessage = (level: 'info' | 'warn' | 'error', message: string): string =>
  serializeMessage({ method: 'log', params: { level, message } });
