import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { pollUntilDefined } from '#test/support/processes.ts';
import type { SeededRandom } from '#test/support/seeded-random.ts';
import type { Network } from './network.ts';
import { readHeights } from './orderer-rows.ts';

const CONTRACTS_PER_PARTY = 4;

/** Creates a contract, and at random archives it again. At random, adds a party beside that. */
export async function sendRequests(network: Network, random: SeededRandom): Promise<void> {
  const addsParty = random.chance(1 / CONTRACTS_PER_PARTY);
  const archives = random.chance(3 / 4);

  const useContract = async () => {
    const label = randomUUID();
    await network.createContract(label);
    if (archives) await network.archiveContract(label);
  };
  await Promise.all([useContract(), addsParty ? network.addParty() : undefined]);
}

/** Makes blocks one by one until an epoch ends. The orderer stays there until its next idle block, for five seconds. */
export async function advanceToEpochEnd(network: Network): Promise<void> {
  const advance = async () => {
    if (readHeights(await network.readRows()).isAtEpochEnd) return true;
    await network.tick();
    return undefined;
  };
  await pollUntilDefined(advance, 'the end of an epoch', 100);
}

/** As an activity, this keeps the orderer at an epoch's last block for much of the time. */
export async function returnToEpochEnd(network: Network): Promise<void> {
  await sleep(500);
  await advanceToEpochEnd(network);
}
