import { expect, test } from '@jest/globals';
import { createNotes } from '#core/restore/notes/notes.ts';
import type { RunState } from '#features/restore/contracts/recovery.ts';
import type { RecoveredNode } from '#features/restore/deployment/node.ts';
import { PasswordUnavailable } from '#io/postgres/errors.ts';
import { replaceExports } from '#test/support/restore/replace-exports.ts';

await replaceExports('local/keys/key-file-signer', { createKeyFileSigner: async () => ({}) });
const { inspectSecrets } = await import('#features/restore/steps/secrets.ts');

interface Site {
  readonly env?: object;
  readonly aws?: object;
  readonly readLogin?: () => Promise<never>;
  readonly done?: string[];
}

function inspect({ env = { CLIENT_SECRET: crypto.randomUUID() }, aws, readLogin, done }: Site) {
  const config = { aws, vault: { folder: 'vault' }, signing: { keyFile: 'key.pem' } };
  const run = { ctx: { config, secrets: { env }, path: String }, notes: createNotes(), done };
  const node = {
    config: {
      identities: { auth: { clientSecret: { env: 'CLIENT_SECRET' } } },
      components: { db: { dumpFrom: { url: { env: 'LOST_STANDBY' } } } },
    },
    parts: [{ component: 'db' }],
    prepared: { databases: new Map([['db', { url: 'postgres://u@127.0.0.1:1/db', readLogin }]]) },
    sets: [],
  };
  return inspectSecrets(run as unknown as RunState, [node as unknown as RecoveredNode]);
}

test('a password that cannot be read ends the recovery with its own error, unless a person waives the check', async () => {
  const readLogin = () => Promise.reject(new PasswordUnavailable('the command exited with 1', 'Run it by hand.'));

  await expect(inspect({ readLogin })).rejects.toMatchObject({
    name: 'PasswordUnavailable',
    remedy: expect.stringMatching(/^Run it by hand.*--done permissions/),
  });
  expect(await inspect({ readLogin, done: ['permissions'] })).toMatchObject({ checks: [] });
});

test('a secret that only the closing backup needs is named, and refuses nothing', async () => {
  expect(await inspect({})).toEqual({ summary: [], checks: [] });

  expect(await inspect({ env: {} })).toMatchObject({
    summary: [expect.stringContaining('CLIENT_SECRET is not set')],
    checks: [{ state: 'unknown' }],
  });
});

test('the caller needs no secret of a backup that runs on AWS', async () => {
  expect(await inspect({ env: {}, aws: {} })).toEqual({ summary: [], checks: [] });
});
