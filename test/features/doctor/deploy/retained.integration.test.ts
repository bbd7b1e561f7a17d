import { expect, test } from '@jest/globals';
import { RetainedUnusable } from '#aws/account/retained.ts';
import { parseConfigForCdkDeploy } from '#config/for-deployment.ts';
import { PLAIN_SETUP, renderRemedy } from '#core/checks/remedy.ts';
import { NetworkName } from '#core/names.ts';
import { VaultUnavailable } from '#core/vault.ts';
import type { DeployContext } from '#features/doctor/deploy/check.ts';
import { catchAccessDeniedAsWarning } from '#features/doctor/deploy/check.ts';
import { createRetainedResourcesCheck } from '#features/doctor/deploy/retained.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';
import { initOrAssertVaultNetwork } from '#vault/logs/format.ts';
import { updateMember } from '#vault/members/members.ts';

const KEY = 'arn:aws:kms:eu-central-1:111111111111:key/00000000-0000-4000-8000-000000000001';
const SECRET = 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:ledgerhold/acme/p-1/identities-AbCdEf';
const RETAINED = `, retained: { bucket: old, keys: { vault: '${KEY}', backups: '${KEY}', signing: '${KEY}' } }`;
const NAMED = `vault: { s3: { bucket: old, prefix: acme } }\nsigning: { kms: '${KEY}' }\nencryption: { kms: '${KEY}' }`;

const context = (retained: string, more = ''): DeployContext => {
  const text = `network: acme
aws: { account: '111111111111', region: eu-central-1${retained} }
nodes: [{ name: p-1, protocol: canton, components: { participant: { rds: a }, mediator: { rds: b } } }]
${more}
`;
  return { config: parseConfigForCdkDeploy('ledgerhold.yaml', text), nodes: [] } as unknown as DeployContext;
};

/** A bucket: a vault for each prefix; the empty one has all keys. */
function bucket() {
  const vaults = new Map<string, MemoryVault>();
  const open = async ({ prefix = '' }: { readonly prefix?: string | undefined }) => {
    if (prefix !== '') return vaults.get(prefix) ?? new MemoryVault();
    const whole = new MemoryVault();
    for (const [name, vault] of vaults)
      for (const [key, body] of vault.objects) whole.objects.set(`${name}/${key}`, body);
    return whole;
  };
  const vaultOf = async (network: string) => {
    const vault = new MemoryVault();
    await initOrAssertVaultNetwork(vault, NetworkName.parse(network));
    vaults.set(network, vault);
    return vault;
  };
  return { open, vaultOf };
}

const LEFT = { secrets: [] as string[] };

async function runCheck(
  { open }: ReturnType<typeof bucket>,
  given: DeployContext,
  look: () => Promise<typeof LEFT> = async () => LEFT,
  isDeployed = false,
) {
  const findings = await catchAccessDeniedAsWarning(() =>
    createRetainedResourcesCheck({
      open,
      discoverResources: look,
      findSecrets: look,
      isDeployed: async () => isDeployed,
    }).run(given),
  );
  return findings.map(({ level, text, remedy }) =>
    [level, text, renderRemedy(remedy ?? '', PLAIN_SETUP).remedy].join(' '),
  );
}

test('doctor allows reusing the vault and keys of the same network’s deleted stack', async () => {
  const s3 = bucket();
  await s3.vaultOf('acme');
  expect(await runCheck(s3, context(RETAINED))).toEqual([
    'ok memory: belongs to acme ',
    'ok the keys and secrets of the earlier deployment can be used ',
  ]);
});

test('doctor fails if the bucket that a new stack should take over is empty, or holds another network’s vault', async () => {
  const s3 = bucket();
  expect((await runCheck(s3, context(RETAINED)))[0]).toMatch(/^fail memory: is empty Correct `aws.retained.bucket`/);
  await s3.vaultOf('other');
  expect((await runCheck(s3, context(RETAINED)))[0]).toMatch(/^fail memory: has no vault of acme, but one of other/);
});

test('doctor refuses to reuse a vault that a newer release has written in a newer format', async () => {
  const s3 = bucket();
  const vault = await s3.vaultOf('acme');
  vault.objects.set('format-2.json', Buffer.from('{}'));
  expect((await runCheck(s3, context(RETAINED)))[0]).toMatch(
    /^fail format-2.json says .* newer format.* Deploy with that/,
  );
});

test('before reusing a deleted stack’s vault, doctor compares its consortium members with the config’s', async () => {
  const s3 = bucket();
  const vault = await s3.vaultOf('acme');
  const registry = { vault, clock: { now: () => new Date(0) }, network: NetworkName.parse('acme'), by: 'a test' };
  for (const [member, account] of Object.entries({ 'bank-a': '2', 'bank-b': '3', 'bank-c': '4' })) {
    const place = { bucket: `${member}-files`, region: 'eu-central-1', account: account.repeat(12) };
    await updateMember(registry, member, { what: 'register', destination: { kind: 'bucket', ...place } });
  }
  const member = (id: string, account: string) =>
    `{ id: ${id}, account: '${account.repeat(12)}', bucket: ${id}-files, region: eu-central-1 }`;
  const members = `members: [${member('bank-a', '2')}, ${member('bank-b', '9')}]`;
  expect((await runCheck(s3, context(RETAINED, members))).slice(0, -1)).toEqual([
    expect.stringMatching(/^fail bank-b has registered a bucket of account 3{12}, and the config says 9{12}/),
    expect.stringMatching(/^warn bank-c of account 4{12} is a member in the vault, but not in the config/),
  ]);
});

test('doctor fails if a secret left by a deleted stack is not listed under `aws.retained` in the config', async () => {
  const s3 = bucket();
  await s3.vaultOf('acme');
  const found = await runCheck(s3, context(RETAINED), async () => ({ secrets: [SECRET] }));
  expect(found[1]).toMatch(/^fail `aws.retained` lacks arn:\S+, whose .* Run `ledgerhold init --retained` again/);
});

test('doctor refuses a KMS key that is pending deletion, and says how to cancel that', async () => {
  const s3 = bucket();
  await s3.vaultOf('acme');
  const look = () => Promise.reject(new RetainedUnusable('the key K is PendingDeletion', 'Cancel it.'));
  expect((await runCheck(s3, context(RETAINED), look))[1]).toBe('fail the key K is PendingDeletion Cancel it.');
});

test('doctor reports a deleted stack’s vault that the config does not reuse', async () => {
  const s3 = bucket();
  expect(await runCheck(s3, context('', NAMED))).toEqual([]);
  await s3.vaultOf('acme');
  expect(await runCheck(s3, context('', NAMED))).toEqual([
    expect.stringMatching(/^fail the vault old of an earlier deployment exists.*`ledgerhold init --retained`/),
  ]);
});

test('`doctor` accepts a config that reuses a deleted stack’s secrets but not its vault', async () => {
  const found = await runCheck(bucket(), context(`, retained: { secrets: ['${SECRET}'] }`));
  expect(found).toEqual(['ok the keys and secrets of the earlier deployment can be used ']);
});

test('`doctor` fails a new deployment that reuses a deleted stack’s secrets but not its existing vault', async () => {
  const s3 = bucket();
  await s3.vaultOf('acme');
  const found = await runCheck(s3, context(`, retained: { secrets: ['${SECRET}'] }`, NAMED));
  expect(found).toEqual([
    'ok the keys and secrets of the earlier deployment can be used ',
    expect.stringMatching(/^fail the vault old of an earlier deployment exists.*`ledgerhold init --retained`/),
  ]);
});

test('doctor does not mistake the vault of a running AWS deployment for a deleted stack’s leftover', async () => {
  const s3 = bucket();
  await s3.vaultOf('acme');
  const found = await runCheck(s3, context('', NAMED), undefined, true);
  expect(found).toEqual([expect.stringMatching(/^ok acme is deployed already/)]);
});

test('`doctor` warns that it could not check a deleted stack’s vault if access is denied', async () => {
  const denied = () =>
    Promise.reject(
      Object.assign(new VaultUnavailable('s3://old refused: no', 'Allow it.'), { denial: { isExplicit: false } }),
    );
  const found = await runCheck({ ...bucket(), open: denied }, context(RETAINED));
  expect(found[0]).toMatch(/^warn not checked: s3:\/\/old refused/);
});
