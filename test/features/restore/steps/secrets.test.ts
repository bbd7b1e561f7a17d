import { expect, test } from '@jest/globals';
import { createNotes } from '#core/restore/notes/notes.ts';
import type { Recovery, RunState } from '#features/restore/contracts/recovery.ts';
import type { RecoveredNode } from '#features/restore/deployment/node.ts';
import { PasswordUnavailable } from '#io/postgres/errors.ts';
import { replaceExports } from '#test/support/restore/replace-exports.ts';

await replaceExports('local/keys/key-file-signer', { createKeyFileSigner: async () => ({}) });
const { addBackupSecretsInspection, inspectSecrets } = await import('#features/restore/steps/secrets.ts');

function inspect({ readLogin, done }: { readonly readLogin: () => Promise<never>; readonly done?: string[] }) {
  const node = {
    parts: [{ component: 'db' }],
    prepared: { databases: new Map([['db', { url: 'postgres://u@127.0.0.1:1/db', readLogin }]]) },
    sets: [],
  };
  return inspectSecrets({ notes: createNotes(), done } as unknown as RunState, [node as unknown as RecoveredNode]);
}

const VALIDATOR = {
  protocol: 'splice',
  identities: { auth: { clientSecret: { env: 'SECRET' } } },
  components: { db: { dumpFrom: { url: { env: 'LOST_STANDBY' } } } },
};
const MULTICHAIN = { protocol: 'multichain', walletPassphrase: { env: 'SECRET' }, auth: {} };

async function inspectBackup(
  node: object,
  env: object,
  { aws = undefined as object | undefined, step = 'backup-a' } = {},
) {
  const config = { aws, vault: { folder: 'vault' }, signing: { keyFile: 'key.pem' }, nodes: [{ name: 'a', ...node }] };
  const run = { ctx: { config, secrets: { env }, path: String }, notes: createNotes() };
  const { inspections = [] } = addBackupSecretsInspection({
    nodes: ['a'],
    steps: [{ id: step }],
  } as unknown as Recovery);
  return (await inspections[0]?.(run as unknown as RunState))?.summary ?? [];
}

test('a password that cannot be read ends the recovery with its own error, unless a person waives the check', async () => {
  const readLogin = () => Promise.reject(new PasswordUnavailable('the command exited with 1', 'Run it by hand.'));

  await expect(inspect({ readLogin })).rejects.toMatchObject({
    name: 'PasswordUnavailable',
    remedy: expect.stringMatching(/^Run it by hand.*--done permissions/),
  });
  expect(await inspect({ readLogin, done: ['permissions'] })).toMatchObject({ checks: [] });
});

test.each([VALIDATOR, MULTICHAIN])(
  'a secret that only the closing backup of $protocol needs is named',
  async (node) => {
    expect(await inspectBackup(node, { SECRET: crypto.randomUUID() })).toEqual([]);
    expect(await inspectBackup(node, {})).toEqual([expect.stringContaining('SECRET is not set')]);
  },
);

test('the caller needs no secret of a backup that runs on AWS, or that the recovery does not take', async () => {
  expect(await inspectBackup(VALIDATOR, {}, { aws: {} })).toEqual([]);
  expect(await inspectBackup(VALIDATOR, {}, { step: 'start-a' })).toEqual([]);
});

test('a password that comes back with the node’s folder is not missed', async () => {
  const node = { protocol: 'multichain', folder: 'chain', auth: { password: { env: 'SECRET' } } };
  expect(await inspectBackup(node, {})).toEqual([]);
});
