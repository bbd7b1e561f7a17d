import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { getRequestListener } from '@hono/node-server';
import { Hono } from 'hono';
import { prometheusContentType } from 'prom-client';
import { getErrorCode, getErrorMessage } from '../../../core/errors.ts';
import type { BaseContext } from '../../shared/context.ts';
import { logProgress, logWarning } from '../context.ts';
import type { ServeMetrics } from './metrics.ts';

export interface ListenAddress {
  /** Absent: all interfaces. */
  readonly host?: string;
  /** 0 takes a free one. */
  readonly port: number;
}

export interface MetricsServer {
  close(): Promise<void>;
}

const RETRY_SECONDS = 10;

const LISTEN_PROBLEMS: Readonly<Record<string, string>> = {
  EADDRINUSE: 'the port is in use. Stop the program that has it, or give --listen another port',
  EACCES: 'this user may not open the port. Give --listen a port above 1023',
  EADDRNOTAVAIL: 'this machine has no such address. Give --listen one of its own',
};

/** Serves `/metrics` and `/healthz`. If the address cannot be opened, it warns and keeps trying: backups matter more. */
export async function startMetricsServer(
  ctx: Pick<BaseContext, 'report'>,
  address: ListenAddress,
  metrics: Pick<ServeMetrics, 'render'>,
  retrySeconds = RETRY_SECONDS,
): Promise<MetricsServer> {
  const app = new Hono()
    .get('/metrics', async (c) => c.body(await metrics.render(), 200, { 'content-type': prometheusContentType }))
    // Only that the process answers. A restart would cure no failing backup, and would abort the running ones.
    .get('/healthz', (c) => c.text('ok\n'));
  // The adapter would otherwise replace `Request` and `Response`, which our HTTP clients use too.
  const listener = getRequestListener(app.fetch, { overrideGlobalObjects: false });
  const server = createServer((request, response) => void listener(request, response));
  let retry: NodeJS.Timeout | undefined;
  let lastProblem = '';
  server.on('listening', () => logProgress(ctx, `metrics are at ${getUrl(server)}/metrics`));
  server.on('error', (error) => {
    const problem = LISTEN_PROBLEMS[getErrorCode(error) ?? ''] ?? `${getErrorMessage(error)}. Check --listen`;
    const where = formatAddress(address);
    if (problem !== lastProblem)
      logWarning(
        ctx,
        `no /metrics and /healthz at ${where}: ${problem}. Backups go on, and the address is tried again.`,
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
