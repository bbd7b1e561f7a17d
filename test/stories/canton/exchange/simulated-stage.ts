import { createDatabaseHost } from '#test/support/postgres/database-host.ts';
import type { CreateStorage } from '../campaign/storage/storage.ts';
import { createExchange } from './exchange.ts';
import { createSimulatedLedger } from './simulated-ledger.ts';
import { openExchangeSite } from './story.ts';

/** A simulated participant and a running exchange. Only dumps let them share a server. */
export async function createSimulatedStage(createStorage: CreateStorage, { isShared = false, archives = false } = {}) {
  await using stack = new AsyncDisposableStack();
  const host = stack.use(await createDatabaseHost());
  const server = await host.addServer('main', { archives });
  const ledger = stack.use(await createSimulatedLedger(server));
  const exchange = stack.use(await createExchange(isShared ? server : await host.addServer('own'), ledger.readUpdates));

  await ledger.startParticipant();
  exchange.start();
  const site = await openExchangeSite(host, ledger, exchange, createStorage);
  const owned = stack.move();
  return { server, ledger, exchange, site, [Symbol.asyncDispose]: () => owned.disposeAsync() };
}
