import { once } from 'node:events';
import { createConnection, type Socket } from 'node:net';
import * as z from 'zod';
import { defineError } from '#core/errors.ts';
import { MAX_NODE_RESPONSE_BYTES } from '#core/parsing/input-limits.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { getFileErrorCodeOrFallback } from '#io/system/file-errors.ts';
import { LightningRefuses, LightningSilent } from './errors.ts';
import { findSocket, getDefaultSocket, type NodePlace } from './socket.ts';

/** lightningd has no such method: it is older, or the method’s plugin does not run. */
export const MethodMissing = defineError('MethodMissing', { kind: 'external', means: 'absent' }, (method: string) => [
  `lightningd has no method ${method}`,
  'Update Core Lightning.',
]);

/** Calls a method of lightningd, and validates the result against the schema. */
export type LightningRpc = <T>(method: string, params: object, schema: z.ZodType<T>) => Promise<T>;

const TIMEOUT_MS = 30_000;
const METHOD_NOT_FOUND = -32_601;

const RpcResponse = z.union([
  z.object({ error: z.object({ code: z.int(), message: z.string() }) }),
  z.object({ result: z.unknown() }),
]);

export function createLightningRpc(node: NodePlace, signal: AbortSignal): LightningRpc {
  return async (method, params, schema) => {
    const request = JSON.stringify({ jsonrpc: '2.0', id: 'ledgerhold', method, params });
    const { path: socket, text } = await sendRequest(node, request, signal);
    const response = RpcResponse.safeParse(tryParseJson(text));
    if (!response.success) throw new LightningSilent(socket, `its answer to ${method} is not JSON-RPC`);
    if ('error' in response.data) {
      const { code, message } = response.data.error;
      throw code === METHOD_NOT_FOUND ? new MethodMissing(method) : new LightningRefuses(method, message.slice(0, 200));
    }
    const result = schema.safeParse(response.data.result);
    if (!result.success) throw new LightningSilent(socket, `its answer to ${method} has an unexpected format`);
    return result.data;
  };
}

/**
 * Sends one request over the socket. lightningd ends its response with an empty line, and keeps the connection open.
 */
async function sendRequest(
  node: NodePlace,
  request: string,
  signal: AbortSignal,
): Promise<{ readonly path: string; readonly text: string }> {
  const deadline = AbortSignal.any([signal, AbortSignal.timeout(TIMEOUT_MS)]);
  const { path, socket } = await openSocket(node, deadline);

  const parts: Buffer[] = [];
  let size = 0;
  try {
    socket.write(request);
    for await (const part of socket as AsyncIterable<Buffer>) {
      parts.push(part);
      size += part.length;
      if (size > MAX_NODE_RESPONSE_BYTES) throw new LightningSilent(path, 'its answer does not end');
      if (endsWithEmptyLine(parts)) return { path, text: Buffer.concat(parts).toString() };
    }
    throw new LightningSilent(path, 'it closes the connection');
  } catch (error) {
    signal.throwIfAborted();
    if (error instanceof LightningSilent) throw error;
    const why = deadline.aborted ? 'it takes too long' : getFileErrorCodeOrFallback(error);
    throw new LightningSilent(path, why, { cause: error });
  } finally {
    socket.destroy();
  }
}

/** Searches for the socket only if the default one accepts no connection, so most requests need one connection. */
async function openSocket(
  node: NodePlace,
  signal: AbortSignal,
): Promise<{ readonly path: string; readonly socket: Socket }> {
  const defaultPath = getDefaultSocket(node);
  const attempt = createConnection({ path: defaultPath, signal });
  const isConnected = await once(attempt, 'connect').then(
    () => true,
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the second attempt reports its failure
    () => false,
  );
  if (isConnected) return { path: defaultPath, socket: attempt };

  const { path } = await findSocket(node);
  return { path, socket: createConnection({ path, signal }) };
}

function endsWithEmptyLine(parts: readonly Buffer[]): boolean {
  const end = Buffer.concat(parts.slice(-2)).subarray(-2);
  return end.toString('latin1') === '\n\n';
}
