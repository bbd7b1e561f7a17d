import { randomUUID } from 'node:crypto';
import { expect } from '@jest/globals';
import type { Component } from '#test/support/emulators/toy-canton.ts';
import { expectToComeBack } from '../../campaign/report.ts';
import { type Backup, playRound } from '../../campaign/rounds.ts';
import { countSecondPayments, expectAppToKeepUp, expectBalancesOfScan, expectMatchingCommitments } from './checks.ts';
import type { Recovered } from './restore.ts';
import { nameParty, queryDatabase, type Site } from './site.ts';
import { bind, expectSameParties, followWalletAdvice, offboard, register, tap, type WalletUser } from './users.ts';
import { isAppReady } from './wallet-api.ts';

/** What a round loses, and how it is recovered. */
export interface Disaster {
  readonly name: string;
  /** The validator's processes have ended by then. */
  destroy(): Promise<void>;
  recover(): Promise<Recovered>;
  /** The outage is longer than the validator's deduplication period, so a client may not repeat a request. */
  readonly outlastsDeduplication?: boolean;
}

/** A client repeats the requests whose answers it has lost. */
const REPEATED_REQUESTS = 4;

/** Canton keeps its views in `debug`. */
const SCHEMAS = { participant: 'participant, debug', app: 'validator' } as const;

/** Leaves the database empty. */
export async function dropTables(site: Site, ...components: readonly Component[]): Promise<void> {
  for (const component of components) await queryDatabase(site, component, `DROP SCHEMA ${SCHEMAS[component]} CASCADE`);
}

/** Onboards and funds a user with a derived party, and one with a named party. */
async function onboardLateUsers({ client }: Site): Promise<WalletUser[]> {
  const id = randomUUID().slice(0, 6);
  const users = await Promise.all([register(`late-${id}`), bind(`named-${id}`, nameParty(`desk-${id}`, client.payee))]);
  await Promise.all(users.map((user) => tap(user, 1)));
  return users;
}

/** Adds users and payments that the backup lacks, has the disaster, recovers, and asks the ledger. */
export async function expectToSurvive(site: Site, backup: Backup, disaster: Disaster): Promise<Recovered> {
  const { client, users: lastingUsers } = site;
  const [lateUsers] = await Promise.all([
    onboardLateUsers(site),
    client.pay('offer').then(() => client.pay('transfer')),
  ]);
  site.users = [...lastingUsers, ...lateUsers];

  try {
    return await playDisaster(site, backup, disaster);
  } finally {
    site.users = lastingUsers;
    // Each wallet costs the validator processor time.
    if (await isAppReady()) for (const user of lateUsers) await offboard(user);
  }
}

async function playDisaster(site: Site, backup: Backup, disaster: Disaster): Promise<Recovered> {
  const { validator, client } = site;
  await client.forgetSecondPayments();

  let stoppedAt = 0;
  let recovered: Recovered | undefined;
  const round = await playRound(
    {
      async lose() {
        stoppedAt = performance.now();
        await validator.kill();
        await disaster.destroy();
      },
      async recover(_, note) {
        recovered = await disaster.recover();
        for (const fact of recovered.facts) note(fact);
        note(await followWalletAdvice(site.users, recovered));

        await client.pay('transfer');
        note(`first new payment ${Math.round((performance.now() - stoppedAt) / 1000)} s after the stop`);
        if (disaster.outlastsDeduplication === true) expect(await countSecondPayments(site)).toBe(0);
        else note(`${await repeatRequests(site, recovered)} of ${REPEATED_REQUESTS} repeated requests paid twice`);
      },
      async check() {
        await expectSameParties(site.users);
        await expectBalancesOfScan(site);
        await expectAppToKeepUp(site);
        await expectMatchingCommitments(site);
      },
    },
    backup,
  );
  expectToComeBack(disaster.name, round);

  if (recovered === undefined) throw new Error('the round has recovered nothing');
  return recovered;
}

/** Resolves to the number of second payments, which the product must have predicted. */
async function repeatRequests(site: Site, { mayPayTwice }: Recovered): Promise<number> {
  await site.client.repeatLast(REPEATED_REQUESTS);
  await expectBalancesOfScan(site);

  const count = await countSecondPayments(site);
  expect({ isPaidTwice: count > 0 }).toEqual({ isPaidTwice: mayPayTwice });
  return count;
}
