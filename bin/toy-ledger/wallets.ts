import type { DemoDatabases } from '#cli/demo/network/databases.ts';
import type { DemoParticipant } from '#cli/demo/network/participant.ts';

/** The wallet user that a validator onboards for its operator. It has the validator's own party. */
const OPERATOR = 'administrator';

/** Creates the participant's users and the app's wallets, with the columns that a recovery compares. */
export async function createWallets({ app, participant }: DemoDatabases, identity: DemoParticipant): Promise<void> {
  const values = [OPERATOR, `${identity.identifier}::${identity.namespace}`];

  await participant.exec('CREATE TABLE lapi_users (user_id varchar PRIMARY KEY, primary_party varchar)');
  await participant.query('INSERT INTO lapi_users VALUES ($1, $2)', values);

  await app.exec('CREATE TABLE validator.validator_acs_store (user_name text, user_party text)');
  await app.query('INSERT INTO validator.validator_acs_store VALUES ($1, $2)', values);
}
