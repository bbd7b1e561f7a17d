import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { getRequestListener } from '@hono/node-server';
import { getErrorCode, getErrorMessage } from '#core/errors.ts';
import type { BaseContext } from '../shared/context.ts';
import { logProgress, logWarning } from '../shared/log.ts';

export interface ListenAddress {
  /** Absent: all interfaces. */
  readonly host?: string;
  /** 0 takes a free one. */
  readonly port: number;
}

export interface Listener {
  close(): Promise<void>;
}

/** How the log speaks of a listener. */
interface Wording {
  readonly subject: string;
  /** The option that sets the address. */
  readonly option: string;
  readonly describe: (origin: string) => string;
}

const RETRY_SECONDS = 10;

const LISTEN_PROBLEMS: Readonly<Record<string, string>> = {
  EADDRINUSE: 'the port is in use. Stop the program that has it, or give OPTION another port',
  EACCES: 'this user may not open the port. Give OPTION a port above 1023',
  EADDRNOTAVAIL: 'this machine has no such address. Give OPTION one of its own',
};

/** Serves HTTP. If the address cannot be opened, it warns and keeps trying: backups matter more. */
export async function startListener(
  ctx: Pick<BaseContext, 'report'>,
  fetch: (request: Request) => unknown,
  address: ListenAddress,
  { subject, option, describe }: Wording,
  retrySeconds = RETRY_SECONDS,
): Promise<Listener> {
  // The adapter would otherwise replace `Request` and `Response`, which our HTTP clients use too.
  const listener = getRequestListener(fetch, { overrideGlobalObjects: false });
  const server = createServer((request, response) => void listener(request, response));
  let retry: NodeJS.Timeout | undefined;
  let lastProblem = '';
  server.on('listening', () => logProgress(ctx, describe(getUrl(server))));
  server.on('error', (error) => {
    const problem = LISTEN_PROBLEMS[getErrorCode(error) ?? ''] ?? `${getErrorMessage(error)}. Check OPTION`;
    const where = formatAddress(address);
    if (problem !== lastProblem)
      logWarning(
        ctx,
        `no ${subject} at ${where}: ${problem.replace('OPTION', option)}. Backups go on, and the address is tried again.`,
      );
    lastProblem = problem;
    if (!server.listening) retry = setTimeout(() => server.listen(address), retrySeconds * 1000);
  });
  // The handler above deals with a failure.
  await once(server.listen(address), 'listening').catch(() => {});
  return {
    async close() {
      clearTimeout(retry);
      const closed = once(server.close(), 'close');
      server.closeAllConnections();
      await closed;
    },
  };
}

const formatAddress = ({ host = '', port }: ListenAddress): string =>
  `${host.includes(':') ? `[${host}]` : host}:${port}`;

function getUrl(server: Server): string {
  const { address, port } = server.address() as AddressInfo;
  return `http://${formatAddress({ host: address, port })}`;
}
