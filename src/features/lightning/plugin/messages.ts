/** A request, a notification (without `id`) or a response (without `method`) of JSON-RPC. */
export interface Message {
  /** The JSON-RPC request id: a string, or a number from old lightningd versions. Absent in notifications. */
  readonly id?: string | number;
  readonly method?: string;
  readonly params?: unknown;
}

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const isOpeningBracket = (byte: number): boolean => byte === 0x7b || byte === 0x5b;
const isClosingBracket = (byte: number): boolean => byte === 0x7d || byte === 0x5d;
const isBlank = (byte: number): boolean => byte === 0x20 || (byte >= 0x09 && byte <= 0x0d);

/**
 * Returns a function that splits a chunked stream of JSON objects by their braces, because the blank line that
 * lightningd writes after each is not guaranteed. The function throws at anything but whitespace between objects.
 */
export function createMessageSplitter(): (chunk: Buffer) => Buffer[] {
  let partial: Buffer[] = [];
  let depth = 0;
  let inString = false;
  let isEscaped = false;
  return (chunk) => {
    const complete: Buffer[] = [];
    let from = 0;
    for (let at = 0; at < chunk.length; at += 1) {
      const byte = chunk[at] as number;
      if (isEscaped) isEscaped = false;
      else if (inString) {
        if (byte === BACKSLASH) isEscaped = true;
        else if (byte === QUOTE) inString = false;
      } else if (isOpeningBracket(byte)) {
        if (depth === 0) from = at;
        depth += 1;
      } else if (depth === 0) {
        if (!isBlank(byte)) throw new Error(`not JSON: ${chunk.toString('latin1', at, at + 40)}`);
      } else if (byte === QUOTE) inString = true;
      else if (isClosingBracket(byte)) {
        depth -= 1;
        if (depth > 0) continue;
        complete.push(Buffer.concat([...partial, chunk.subarray(from, at + 1)]));
        partial = [];
      }
    }
    if (depth > 0) partial.push(chunk.subarray(from));
    return complete;
  };
}

export const parseMessage = (message: Buffer): Message => JSON.parse(message.toString()) as Message;

/** lightningd expects a blank line after each message. */
export const serializeMessage = (message: Readonly<Record<string, unknown>>): string =>
  `${JSON.stringify({ jsonrpc: '2.0', ...message })}\n\n`;

/** Serializes a notification that adds a line to lightningd's log. */
export const serializeLogMessage = (level: 'info' | 'warn' | 'error', message: string): string =>
  serializeMessage({ method: 'log', params: { level, message } });
