import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { getRequestListener } from '@hono/node-server';
import { getErrorCode } from '#core/errors.ts';
import type { Clock } from '#core/ports.ts';
import type { ConsoleService } from '#features/console/service.ts';
import type { Listener } from '#features/serve/listener.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { createConsoleApp } from './app.ts';
import { loadAssets } from './assets.ts';
import { createLinkSignIn } from './link-sign-in.ts';

const HOST = '127.0.0.1';

export interface ServerOptions {
  /** 0 takes a free one. */
  readonly port: number;
  readonly clock: Clock;
  /** Gets each new sign-in link. Only the newest one works. */
  readonly onLink: (link: string) => void;
}

/** Serves the console on loopback. */
export async function startConsoleServer(
  service: ConsoleService,
  { port, clock, onLink }: ServerOptions,
): Promise<Listener> {
  const assets = await loadAssets();
  const server = createServer();
  await once(server.listen(port, HOST), 'listening').catch((cause: unknown) => {
    const why = getErrorCode(cause) === 'EADDRINUSE' ? 'is in use' : 'cannot be opened';
    throw new UsageError(`port ${port} ${why}`, 'Give another --port, or none for a free one.', { cause });
  });
  const url = `http://${HOST}:${(server.address() as AddressInfo).port}`;
  // The code is in the fragment, which browsers do not send and proxies do not log.
  const signIn = createLinkSignIn(clock, (code) => onLink(`${url}/#code=${code}`));
  // The adapter would otherwise replace `Request` and `Response`, which the actions' HTTP clients use too.
  const listener = getRequestListener(createConsoleApp(service, signIn, assets).fetch, {
    overrideGlobalObjects: false,
  });
  server.on('request', (request, response) => void listener(request, response));
  return {
    async close() {
      const closed = once(server.close(), 'close');
      server.closeAllConnections();
      await closed;
    },
  };
}
