import { createConnection } from 'node:net';
import { join } from 'node:path';
import { types } from 'node:util';
import * as z from 'zod';
import { defineError } from '../../core/errors.ts';
import { LightningRefuses, LightningSilent } from './errors.ts';
import type { LightningNode } from './schema.ts';

/** lightningd has no such method: it is older, or the method’s plugin does not run. */
export const MethodMissing = defineError('MethodMissing', 'external', (method: string) => [
  `lightningd has no method ${method}`,
  'Update it.',
]);

/** Calls a method of lightningd, and checks the form of the result. */
export type LightningRpc = <T>(method: string, params: object, form: z.ZodType<T>) => Promise<T>;

const PATIENCE_MILLISECONDS = 30_000;
const MOST_BYTES = 64 * 1024 * 1024;
const METHOD_NOT_FOUND = -32_601;

const Answer = z.union([
  z.object({ error: z.object({ code: z.int(), message: z.string() }) }),
  z.object({ result: z.unknown() }),
]);

export function lightningRpc({ folder }: Pick<LightningNode, 'folder'>, signal: AbortSignal): LightningRpc {
  const socket = join(folder, 'lightning-rpc');
  return async (method, params, form) => {
    const text = await exchange(socket, JSON.stringify({ jsonrpc: '2.0', id: 'ledgerhold', method, params }), signal);
    const answer = Answer.safeParse(jsonIn(text));
    if (!answer.success) throw new LightningSilent(socket, `its answer to ${method} is not JSON-RPC`);
    if ('error' in answer.data) {
      const { code, message } = answer.data.error;
      throw code === METHOD_NOT_FOUND ? new MethodMissing(method) : new LightningRefuses(method, message.slice(0, 200));
    }
    const result = form.safeParse(answer.data.result);
    if (!result.success) throw new LightningSilent(socket, `its answer to ${method} has another form`);
    return result.data;
  };
}

/** Sends one request over the socket. lightningd ends its answer with an empty line, and keeps the connection. */
async function exchange(path: string, request: string, signal: AbortSignal): Promise<string> {
  const patience = AbortSignal.any([signal, AbortSignal.timeout(PATIENCE_MILLISECONDS)]);
  const socket = createConnection({ path, signal: patience });
  const parts: Buffer[] = [];
  let size = 0;
  try {
    socket.write(request);
    for await (const part of socket as AsyncIterable<Buffer>) {
      parts.push(part);
      size += part.length;
      if (size > MOST_BYTES) throw new LightningSilent(path, 'its answer does not end');
      if (endsWithEmptyLine(parts)) return Buffer.concat(parts).toString();
    }
    throw new LightningSilent(path, 'it closes the connection');
  } catch (error) {
    signal.throwIfAborted();
    if (error instanceof LightningSilent) throw error;
    throw new LightningSilent(path, patience.aborted ? 'it takes too long' : codeOf(error));
  } finally {
    socket.destroy();
  }
}

function endsWithEmptyLine(parts: readonly Buffer[]): boolean {
  const end = Buffer.concat(parts.slice(-2)).subarray(-2);
  return end.toString('latin1') === '\n\n';
}

function jsonIn(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Such as ENOENT. */
export const codeOf = (error: unknown): string =>
  types.isNativeError(error) && 'code' in error ? String(error.code) : 'it cannot be read';
