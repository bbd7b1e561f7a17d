import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import type { Emulator } from '#scripts/emulator/emulator.ts';
import { resolveEndpoint } from '#scripts/emulator/rds.ts';

export interface Forwarder extends AsyncDisposable {
  readonly port: number;
}

/** A port on loopback for an RDS endpoint. As with DNS, a new connection goes to whichever instance has the name now. */
export async function startForwarder(emulator: Pick<Emulator, 'home'>, host: string): Promise<Forwarder> {
  const clients = new Set<Socket>();

  async function forward(client: Socket): Promise<void> {
    clients.add(client.on('error', () => {}).on('close', () => clients.delete(client)));
    const port = await resolveEndpoint(emulator, host);
    if (port === undefined || client.destroyed) return void client.destroy();

    const instance = connect({ port, host: '127.0.0.1', noDelay: true }).on('error', () => client.destroy());
    client.on('close', () => instance.destroy());
    client.pipe(instance).pipe(client);
  }

  const server = createServer({ noDelay: true }, (client) => void forward(client).catch(() => client.destroy()));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    port: (server.address() as AddressInfo).port,
    async [Symbol.asyncDispose]() {
      for (const client of clients) client.destroy();
      await server[Symbol.asyncDispose]();
    },
  };
}
