import type { Client } from 'pg';
import type { Component } from '#test/support/emulators/toy-canton.ts';
import type { SeededRandom } from '#test/support/seeded-random.ts';
import { backUpAtRandomMoment } from '../../campaign/moments.ts';
import type { Backup } from '../../campaign/rounds.ts';
import { type Database, OPERATOR_USER, PARTY_HINT } from './config.ts';
import type { Programs } from './daemon.ts';
import { PaymentClient } from './payments.ts';
import { requestOnboardingSecret, type SuperValidator } from './super-validator.ts';
import { bind, register, tap, type WalletUser } from './users.ts';
import { Validator } from './validator.ts';
import { callUntilAccepted } from './wallet-api.ts';

/** A validator with its backups, its users and a client. */
export interface Site {
  readonly validator: Pick<Validator, 'start' | 'kill'>;
  readonly witness: SuperValidator;
  readonly client: PaymentClient;
  /** Those who have a wallet now. */
  users: readonly WalletUser[];
  connect(component: Component): Promise<Client>;
  backUp(...options: readonly string[]): Promise<Backup>;
}

/** Runs one statement in a component's database, and resolves to its rows. */
export async function queryDatabase<Row extends object>(site: Site, component: Component, sql: string): Promise<Row[]> {
  const client = await site.connect(component);
  try {
    return (await client.query<Row>(sql)).rows;
  } finally {
    await client.end();
  }
}

export const backUpUnderPayments = (site: Site, random: SeededRandom): Promise<Backup> =>
  backUpAtRandomMoment(
    () => site.backUp(),
    () => site.client.payAtRandom(random),
    random,
  );

/** Onboards a new validator on empty databases. The super validator must be ready. */
export async function onboardValidator(
  programs: Programs,
  folder: string,
  databases: Readonly<Record<Component, Database>>,
  stack: AsyncDisposableStack,
): Promise<Validator> {
  const onboardingSecret = await requestOnboardingSecret();
  const settings = { onboardingSecret, participantName: PARTY_HINT, partyHint: PARTY_HINT };

  const validator = stack.use(new Validator(programs, folder, databases, settings));
  await validator.start();
  return validator;
}

/** Onboards users of each of Splice's three kinds: with a derived party, with a named one, and with an existing one. */
export async function onboardUsers(): Promise<Pick<Site, 'users' | 'client'>> {
  const { party_id: operatorParty } = await callUntilAccepted<{ party_id: string }>(OPERATOR_USER, 'v0/validator-user');
  const operator = { name: OPERATOR_USER, party: operatorParty };
  const payer = await register('payer');
  const payee = await bind('payee', nameParty('treasury', operator));
  const auditor = await bind('auditor', payee.party);

  // The operator pays for the preapproval.
  for (const user of [operator, payer]) await tap(user, 100);
  const client = new PaymentClient(payer, payee);
  await client.preapprove();
  await client.pay('transfer');
  return { users: [operator, payer, payee, auditor], client };
}

/** A party in the namespace of another user's party. */
export const nameParty = (name: string, { party }: WalletUser): string => party.replace(/^.*(?=::)/, name);
