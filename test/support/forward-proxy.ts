import { createServer, request } from 'node:http';
import { type AddressInfo, connect } from 'node:net';

/** A corporate HTTP proxy. It resolves every host name to this machine. */
export interface ForwardProxy extends AsyncDisposable {
  readonly port: number;
  /** The requests, in order: `GET http://…` or `CONNECT host:port`, followed by the Proxy-Authorization header. */
  readonly asked: string[];
  /** If set, all further requests are refused with this status. */
  refuse: number | undefined;
}

export async function startForwardProxy(): Promise<ForwardProxy> {
  const server = createServer((incoming, outgoing) => {
    note(`${incoming.method} ${incoming.url}`, incoming.headers['proxy-authorization']);
    if (proxy.refuse !== undefined) return void outgoing.writeHead(proxy.refuse).end();
    const { port, pathname, search } = new URL(incoming.url ?? '');
    const { method, headers } = incoming;
    const onward = request({ host: '127.0.0.1', port, path: pathname + search, method, headers }, (answer) => {
      outgoing.writeHead(answer.statusCode ?? 500, answer.headers);
      answer.pipe(outgoing);
    });
    onward.on('error', () => outgoing.destroy());
    incoming.pipe(onward);
  });
  server.on('connect', (incoming, socket) => {
    note(`CONNECT ${incoming.url}`, incoming.headers['proxy-authorization']);
    socket.on('error', () => {});
    if (proxy.refuse !== undefined) return void socket.end(`HTTP/1.1 ${proxy.refuse} No\r\n\r\n`);
    const onward = connect(Number(incoming.url?.split(':')[1]), '127.0.0.1', () => {
      socket.write('HTTP/1.1 200 OK\r\n\r\n');
      onward.pipe(socket).pipe(onward);
    });
    onward.on('error', () => socket.destroy());
  });
  const note = (what: string, login = ''): void => void proxy.asked.push(`${what} ${login}`.trim());
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const proxy: ForwardProxy = {
    port: (server.address() as AddressInfo).port,
    asked: [],
    refuse: undefined,
    [Symbol.asyncDispose]: async () => {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
  return proxy;
}
