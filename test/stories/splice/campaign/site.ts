import { findPostgres } from '#scripts/emulator/rds.ts';
import { ExampleApp } from '#test/support/emulators/example-app.ts';
import { startMinistack } from '#test/support/emulators/ministack.ts';
import { OPERATOR_USER, PARTY_HINT } from './config.ts';
import type { ParticipantConsole } from './console.ts';
import type { Programs } from './daemon.ts';
import { createDatabase, deployValidatorStack } from './deployment.ts';
import { followServices } from './ecs.ts';
import { PaymentClient } from './payments.ts';
import { requestOnboardingSecret } from './super-validator.ts';
import { startTokenServer } from './token-server.ts';
import { bind, register, tap, type WalletUser } from './users.ts';
import { Validator } from './validator.ts';
import { callUntilAccepted } from './wallet-api.ts';

/** A validator on RDS, with its deployed backups, its users and a client. */
export interface Site {
  readonly example: ExampleApp;
  readonly validator: Validator;
  readonly console: ParticipantConsole;
  readonly client: PaymentClient;
  /** Those who have a wallet now. */
  users: readonly WalletUser[];
}

/** Starts an emulator that enforces IAM, and deploys the databases and the construct. */
export async function deployAccount(python: string, stack: AsyncDisposableStack): Promise<ExampleApp> {
  const ministack = await startMinistack(python, { enforced: true, postgres: await findPostgres() });
  stack.defer(() => ministack.stop());

  const example = await ExampleApp.prepare(ministack);
  await deployValidatorStack(example, stack.use(await startTokenServer()).url);
  return example;
}

/** Onboards a new validator on the deployed databases. The super validator must be ready. */
export async function onboardValidator(
  example: ExampleApp,
  programs: Programs,
  folder: string,
  stack: AsyncDisposableStack,
): Promise<Validator> {
  const databases = {
    participant: await createDatabase(example, 'participant', stack),
    app: await createDatabase(example, 'app', stack),
  };
  const onboardingSecret = await requestOnboardingSecret();
  const settings = { onboardingSecret, participantName: PARTY_HINT, partyHint: PARTY_HINT };

  const validator = stack.use(new Validator(programs, folder, databases, settings));
  await validator.start();
  stack.use(await followServices(example, validator));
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
