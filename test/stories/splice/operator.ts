import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { stringify } from 'yaml';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { createGuardedHttp } from '#io/http/http.ts';
import { createOriginAllowlist } from '#io/http/http-guard.ts';
import { createTokenProvider } from '#io/http/oauth.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { runCli } from '../../support/cli/cli.ts';
import { connectPostgres } from '../../support/sets/demo-network.ts';
import type { SpliceDriver } from './driver.ts';

export const KEY = ['--identity', 'identity.txt'];

/** What a person does with a validator and with Ledgerhold, from the folder `cwd`. */
export async function createOperator(driver: SpliceDriver, cwd: string) {
  const { url, audience, compose } = driver;
  const env = { ...process.env, ...driver.env, APP_DB: driver.appDatabase, PARTICIPANT_DB: driver.participantDatabase };
  const { identity, recipient } = await generateAgeIdentity();
  await writeFile(join(cwd, 'identity.txt'), identity, { mode: 0o600 });
  await generateSigningKeyFile(join(cwd, 'signing-key.pem'));
  const http = createGuardedHttp(createOriginAllowlist([url]));

  /** Writes the config. `changes` replace keys of the node. */
  function configure(changes: object = {}): Promise<void> {
    const node = {
      name: 'validator-1',
      protocol: 'splice',
      identities: { url, auth: { unsafe: { user: 'ledger-api-user', audience } } },
      deployment: { compose },
      components: {
        'validator-app': { postgres: { url: { env: 'APP_DB' } } },
        participant: { postgres: { url: { env: 'PARTICIPANT_DB' } } },
      },
      ...changes,
    };
    const keys = { encryption: { recipients: [recipient] }, signing: { keyFile: './signing-key.pem' } };
    const config = { network: 'acme', vault: { folder: './vault' }, ...keys, nodes: [node] };
    return writeFile(join(cwd, 'ledgerhold.yaml'), stringify(config));
  }
  await configure();

  async function dropDatabases(createsAgain: boolean): Promise<void> {
    for (const database of [driver.appDatabase, driver.participantDatabase]) {
      const admin = await connectPostgres(new URL('/postgres', database).href);
      const name = admin.escapeIdentifier(new URL(database).pathname.slice(1));
      try {
        await admin.query(`DROP DATABASE ${name} WITH (FORCE)`);
        if (createsAgain) await admin.query(`CREATE DATABASE ${name}`);
      } finally {
        await admin.end();
      }
    }
  }

  return {
    cwd,
    configure,
    ledgerhold: (args: readonly string[]) => runCli(args, { cwd, env }),
    shell: (command: string) => promisify(execFile)('sh', ['-c', command], { cwd, env }),
    /** Calls the validator's API as a user. With a body, it is a POST. */
    async call(user: string, path: string, body?: object) {
      const token = await createTokenProvider({ unsafe: { user, audience } }, url, http, () => new Date())();
      const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
      const response = await http(`${url}/${path}`, {
        headers,
        ...(body && { method: 'POST', body: JSON.stringify(body) }),
      });
      return { status: response.status, text: response.body.toString() };
    },
    loseDatabases: () => dropDatabases(false),
    /** The step of `splice recover` that has no command: the new participant and its app get empty databases. */
    emptyDatabases: () => dropDatabases(true),
  };
}

export type SpliceOperator = Awaited<ReturnType<typeof createOperator>>;
