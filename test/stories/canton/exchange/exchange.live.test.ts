import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test } from '@jest/globals';
import { createDatabaseHost, type HostedServer } from '#test/support/postgres/database-host.ts';
import { pollUntilDefined } from '#test/support/processes.ts';
import { CANTON, foundNetwork } from '../campaign/founding.ts';
import type { Network } from '../campaign/network.ts';
import { createDumps } from '../campaign/storage/dumps.ts';
import type { CreateStorage } from '../campaign/storage/storage.ts';
import { createExchange, type LedgerUpdate } from './exchange.ts';
import { type DepositLedger, expectExchangeToBeKept, openExchangeSite } from './story.ts';

/** Leaves Canton time for its own work. */
const PAUSE_MS = 400;

function parseUpdate(text: string): LedgerUpdate {
  const [offset = '', recordTime = '', synchronizer = '', ...deposits] = text.split(',');
  return { offset, recordTime, synchronizer, deposits };
}

/** A deposit is a contract that the counterparty signs alone, so it needs no answer from the participant. */
async function openLedger(network: Network<HostedServer>): Promise<DepositLedger> {
  const party = await network.ask('user participant');
  return {
    network,
    async deposit(label) {
      await network.ask(`send counterparty ${party} ${label}`);
      await sleep(PAUSE_MS);
    },
    async startParticipant() {
      await network.start(['participant']);
      await network.connect();
    },
    stopParticipant: async () => void (await network.ask('stop participant')),
    async readUpdates(offset) {
      await sleep(PAUSE_MS);
      return (await network.ask(`updates participant ${offset}`)).split(' ').filter(Boolean).map(parseUpdate);
    },
  };
}

(CANTON === undefined ? describe.skip : describe)('an exchange beside Canton (needs LEDGERHOLD_CANTON)', () => {
  test(
    'is kept when its participant is lost, gets the offset that Canton gives, and credits each deposit once',
    async () => {
      await using host = await createDatabaseHost();
      const server = await host.addServer('main', { archives: false });
      const plan = { name: 'exchange', ordererDatabase: 'own' } as const;
      await using network = await foundNetwork(plan, join(host.folder, 'canton'), () => server);
      const ledger = await openLedger(network);
      await using exchange = await createExchange(server, ledger.readUpdates);
      exchange.start();

      // The synchronizer does not replay a repair, so the restored participant gives later deposits lower offsets.
      const createStorage: CreateStorage = async (setting) => ({
        ...(await createDumps(setting)),
        async prepareLoss() {
          const repaired = Number(await network.ask('purge participant'));
          await network.connect();
          const hasReadOn = async () => Number(await exchange.readOffset()) > repaired || undefined;
          await pollUntilDefined(hasReadOn, 'a deposit after the repair', PAUSE_MS);
        },
      });
      const site = await openExchangeSite(host, ledger, exchange, createStorage);

      const { before, after, recordTime } = await expectExchangeToBeKept(site, exchange);
      expect(after).toBe(await network.ask(`offset participant ${recordTime}`));
      expect(Number(after)).toBeLessThan(Number(before));
    },
    40 * 60_000,
  );
});
