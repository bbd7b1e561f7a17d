import { createServer, type IncomingMessage, type RequestListener, type Server } from 'node:http';
import { createServer as createTlsServer, type ServerOptions } from 'node:https';
import { type AddressInfo, createServer as createTcpServer, type Socket, type Server as TcpServer } from 'node:net';
import { collect } from './bytes.ts';

/** A server on 127.0.0.1. Disposing of it also closes its open connections. */
export interface Loopback extends AsyncDisposable {
  readonly port: number;
  /** `http://127.0.0.1:port` */
  readonly origin: string;
}

/** May answer later. A handler that rejects leaves the caller without an answer. */
export type Handler = (...args: Parameters<RequestListener>) => unknown;

/** Starts an HTTP server. Give `port` only to restart a server at its old address. */
export const serve = (handler: Handler, port = 0): Promise<Loopback> =>
  listenOnLoopback(
    createServer((...args) => void handler(...args)),
    'http',
    port,
  );

export const serveTls = (options: ServerOptions, handler: RequestListener): Promise<Loopback> =>
  listenOnLoopback(createTlsServer(options, handler), 'https');

/** Starts a raw TCP server, for tests of broken or silent connections. */
export function serveTcp(handler: (socket: Socket) => void): Promise<Loopback> {
  const sockets = new Set<Socket>();
  const server = createTcpServer((socket) => {
    sockets.add(socket.on('error', () => undefined));
    handler(socket);
  });
  const closeAllConnections = () => {
    for (const socket of sockets) socket.destroy();
  };
  return listenOnLoopback(Object.assign(server, { closeAllConnections }), 'tcp');
}

async function listenOnLoopback(
  server: TcpServer & Pick<Server, 'closeAllConnections'>,
  scheme: string,
  wanted = 0,
): Promise<Loopback> {
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen(wanted, '127.0.0.1', resolve);
  });
  const { port } = server.address() as AddressInfo;
  return {
    port,
    origin: `${scheme}://127.0.0.1:${port}`,
    [Symbol.asyncDispose]: async () => {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}

export async function readRequestBody(request: IncomingMessage): Promise<string> {
  return (await collect(request)).toString();
}
