import { NodeUnavailable } from '#core/chain/chain.ts';
import { listErrorCodes } from '#io/async/outages.ts';
import { isGoneBehindGateway } from '#io/http/gateway.ts';
import { HostUnreachable, ProxyRefused, RequestTimedOut } from '#io/http/http-errors.ts';

const FAILURE_CODES = /^(?:429|50[234]|ECONNRESET|EPIPE|RpcUnavailable|Throttling\w*)$/;

/** Whether a server is there, but is overloaded or has dropped the connection. */
export const isServerFailure = (error: unknown): boolean =>
  listErrorCodes(error).some((code) => FAILURE_CODES.test(code));

/**
 * Whether nothing accepts a connection at a node's address, or a proxy says that nothing is behind it. A node that
 * hangs, drops the connection, refuses the login or answers with an error may be running.
 */
export function isNodeAbsent(error: unknown): boolean {
  if (error instanceof NodeUnavailable) return error.cause === undefined || isNodeAbsent(error.cause);
  if (error instanceof RequestTimedOut) return error.phase === 'connect';
  if (error instanceof HostUnreachable) return !isServerFailure(error);
  return error instanceof ProxyRefused || isGoneBehindGateway(error);
}

/** Resolves to undefined if the node is absent, and rejects with any other failure. */
export const ignoreAbsentNode = <T>(call: Promise<T>): Promise<T | undefined> =>
  call.catch((error: unknown): undefined => {
    if (!isNodeAbsent(error)) throw error;
  });
