/** A request, a notification (without `id`) or a response (without `method`) of JSON-RPC. */
export interface Message {
  /** A text; of an old lightningd a number. */
  readonly id?: string | number;
  readonly method?: string;
  readonly params?: unknown;
}

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const opens = (byte: number): boolean => byte === 0x7b || byte === 0x5b;
const closes = (byte: number): boolean => byte === 0x7d || byte === 0x5d;
const isBlank = (byte: number): boolean => byte === 0x20 || (byte >= 0x09 && byte <= 0x0d);

/**
 * Cuts a stream of JSON objects into its objects, by their braces: nobody promises the blank line that lightningd puts
 * after each. Call it with the chunks as they come. Throws if something stands between the objects.
 */
export function cutter(): (chunk: Buffer) => Buffer[] {
  let begun: Buffer[] = [];
  let depth = 0;
  let inText = false;
  let isEscaped = false;
  return (chunk) => {
    const whole: Buffer[] = [];
    let from = 0;
    for (let at = 0; at < chunk.length; at += 1) {
      const byte = chunk[at] as number;
      if (isEscaped) isEscaped = false;
      else if (inText) {
        if (byte === BACKSLASH) isEscaped = true;
        else if (byte === QUOTE) inText = false;
      } else if (opens(byte)) {
        if (depth === 0) from = at;
        depth += 1;
      } else if (depth === 0) {
        if (!isBlank(byte)) throw new Error(`not JSON: ${chunk.toString('latin1', at, at + 40)}`);
      } else if (byte === QUOTE) inText = true;
      else if (closes(byte)) {
        depth -= 1;
        if (depth > 0) continue;
        whole.push(Buffer.concat([...begun, chunk.subarray(from, at + 1)]));
        begun = [];
      }
    }
    if (depth > 0) begun.push(chunk.subarray(from));
    return whole;
  };
}

export const parsed = (message: Buffer): Message => JSON.parse(message.toString()) as Message;

/** As lightningd wants it: a blank line after each message. */
export const written = (message: Readonly<Record<string, unknown>>): string =>
  `${JSON.stringify({ jsonrpc: '2.0', ...message })}\n\n`;

/** A line in the log of lightningd. */
export const logged = (level: 'info' | 'warn' | 'error', message: string): string =>
  written({ method: 'log', params: { level, message } });
