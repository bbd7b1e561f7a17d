import { once } from 'node:events';
import { createServer, type IncomingMessage, type RequestListener, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';

/** A server's private key and certificate, as PEM. */
export interface TlsFiles {
  readonly key: Buffer;
  readonly cert: Buffer;
}

interface LoopbackServer {
  /** `http://127.0.0.1:<port>`, or `https:` with TLS. */
  readonly origin: string;
  stop(): Promise<void>;
}

/** Starts a server on a free port of loopback. */
export async function listenOnLoopback(listener: RequestListener, tls?: TlsFiles): Promise<LoopbackServer> {
  const server = (tls ? createTlsServer(tls, listener) : createServer(listener)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = server.address();
  if (address === null || typeof address === 'string') throw new TypeError('a TCP server without a port');
  return {
    origin: `${tls ? 'https' : 'http'}://127.0.0.1:${address.port}`,
    async stop() {
      if (!server.listening) return;
      server.close();
      // Some answers stall on purpose. They must not keep the server running.
      server.closeAllConnections();
      await once(server, 'close');
    },
  };
}

export function sendJson(response: ServerResponse, status: number, body: unknown): void {
  response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
}

/** Reads a request body of at most 64 KiB. */
export async function readRequestBody(request: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    size += chunk.length;
    if (size > 65_536) throw new RangeError('a request body over 64 KiB');
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}
