import { describe, expect, test } from '@jest/globals';
import { queryDatabaseName } from '#features/shared/logins/effective-database.ts';
import { loadFirstNode } from '#test/support/sets/splice-backups.ts';

const { env } = process;

describe('the database that a deployment really uses', () => {
  test('the name of the database to back up can come from the output of a command in the config', async () => {
    expect(await queryDatabaseName('sh -c "echo $NAME"', { ...env, NAME: 'participant-4' })).toBe('participant-4');
  });

  test.each(['false', 'no-such-program-here', 'true', 'echo two words', "printf 'a\\nb'"])(
    'the database name is never guessed if its lookup command, %s, gives no usable answer',
    async (command) => {
      await expect(queryDatabaseName(command, env)).rejects.toMatchObject({
        name: 'DeploymentSilent',
        kind: 'external',
      });
    },
  );

  test('a database name printed by the config’s `database.command` overrides the one in the URL', async () => {
    const yaml = `
network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./key.pem }
nodes:
  - name: validator-1
    protocol: splice
    identities: { url: http://wallet.localhost/api/validator, auth: { unsafe: { user: u, audience: a } } }
    components:
      validator-app: { postgres: { url: 'postgres://u@h/validator' } }
      participant: { postgres: { url: 'postgres://u@h:1/old?sslmode=disable', database: { command: echo participant-4 } } }
`;
    const { prepared } = await loadFirstNode({ yaml, env: { PATH: env['PATH'] ?? '' } });
    expect(prepared.databases.get('participant')?.url).toBe('postgres://u@h:1/participant-4?sslmode=disable');
  });
});
