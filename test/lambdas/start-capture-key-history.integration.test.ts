import { GetSecretValueCommand } from '@aws-sdk/client-secrets-manager';
import { expect, test } from '@jest/globals';
import { KEY_HISTORY } from '#aws/sets/secrets-store.ts';
import { getIdentitiesSecretName } from '#core/aws/deployed-names.ts';
import type { CaptureOrder } from '#core/ports.ts';
import { PLACEHOLDER } from '#core/sets/identities-secret.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { CaptureDeps } from '#lambdas/start-capture/deps.ts';
import { readIdentityKeys } from '#protocols/canton/splice/identity-keys.ts';
import { createFakeSecretsManager } from '../fakes/aws/secrets-manager.ts';
import { MemoryVault } from '../fakes/memory-vault.ts';
import { replaceExports } from '../support/restore/replace-exports.ts';
import { BEFORE_ROTATION, backUp, exportIdentities, NEW_KEYS, ROTATED } from '../support/sets/rotated-participant.ts';

let previous: Manifest;
await replaceExports('vault/sets/newest', { findNewestManifest: async () => previous });
const { createCaptureSourceByKind } = await import('#lambdas/start-capture/sources.ts');

const SECRET = getIdentitiesSecretName('acme', 'validator-1');

test('the secret gets the key changes once, also while the validator gives out no identities', async () => {
  const secrets = createFakeSecretsManager();
  secrets.add(SECRET, PLACEHOLDER);
  const current = secrets.holderOf(SECRET, 'AWSCURRENT');
  const deps = {
    secrets: {
      send: async (command: never) =>
        (command as object) instanceof GetSecretValueCommand ? { SecretString: 'login' } : secrets.client.send(command),
    },
    vault: new MemoryVault(),
    encryption: {},
    clock: { now: () => new Date() },
    http: () => async () => ({ status: 403, headers: new Map(), body: Buffer.from('{}') }),
  } as unknown as CaptureDeps;
  const auth = { tokenUrl: 'https://auth.example.com/token', clientId: 'backup', clientSecretArn: SECRET };
  const source = createCaptureSourceByKind({ identities: { url: 'https://validator.example.com', auth } }, deps);
  const capture = (slot: string) => {
    const order = { network: 'acme', node: 'validator-1', component: 'identities', slot, fence: 1, prefix: `${slot}/` };
    return source?.start?.(order as CaptureOrder);
  };

  previous = await backUp(BEFORE_ROTATION);
  await capture('before');
  expect(secrets.countOf(SECRET)).toBe(1);

  previous = await backUp(ROTATED);
  await capture('after');
  await capture('again');
  expect([secrets.countOf(SECRET), secrets.holderOf(SECRET, 'AWSCURRENT')]).toEqual([2, current]);

  const history = secrets.valueOf(SECRET, secrets.holderOf(SECRET, KEY_HISTORY)) as object;
  const { announced } = readIdentityKeys({ ...exportIdentities(ROTATED), ...history });
  expect(announced.map(({ fingerprint }) => fingerprint)).toEqual(expect.arrayContaining(NEW_KEYS));
});
