import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { createDemoParticipant } from '#cli/demo/network/participant.ts';
import { Instant } from '#core/names.ts';
import { RestorePlan } from '#core/restore/plan.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { createKeyFileSigner } from '#local/keys/key-file-signer.ts';
import {
  addUser,
  buildActAsRight,
  buildPartyId,
  createEmptyParticipant,
  type MockLedgerApi,
  startLedgerApi,
} from '#test/fakes/canton/ledger-api.ts';
import { type CliFixture, readText, startCliFixture } from '#test/support/cli/fixture.ts';
import { appendRestoreEntryForPlan } from '#vault/records/restores.ts';

let fixture: CliFixture;
let participant: MockLedgerApi;
beforeAll(async () => {
  const who = createDemoParticipant('validator-1');
  fixture = await startCliFixture({ who, megabytes: 1 });
  participant = await startLedgerApi({ ...createEmptyParticipant(), id: `${who.identifier}::${who.namespace}` });
  const open = fixture.yaml.replace(/^encryption: .*$/m, 'encryption: none');
  await fixture.config(
    'ledgerhold.yaml',
    `${open}  - { name: users, protocol: canton-users, ledgerApi: '${participant.origin}' }\n`,
  );
});
afterAll(async () => {
  await participant[Symbol.asyncDispose]();
  await fixture.stop();
});

const backup = async (node: string) =>
  expect((await fixture.run(['backup', '--node', node])).json).toMatchObject({ code: 'SEALED' });

const planned = async (out: string) =>
  afterOf(await fixture.run(['restore', 'plan', '--node', 'validator-1', '--out', out]));

/** What `restore apply` keeps in the vault. */
async function recordRestored(file: string): Promise<void> {
  const plan = RestorePlan.parse(JSON.parse(await readText(fixture, file)));
  const signer = await createKeyFileSigner(join(fixture.folder, 'signing-key.pem'));
  await appendRestoreEntryForPlan(createFolderVault(join(fixture.folder, 'vault')), signer, plan, {
    act: 'restored',
    at: Instant.parse(new Date().toISOString()),
    user: 'olga',
    by: 'olga',
    databases: [{ component: 'participant', database: 'participant', keptAs: null }],
  });
}

test('a participant’s restore plan lists the users added since the backup, even after later backups', async () => {
  const { state } = participant;
  addUser(state, 'alice', [buildActAsRight(buildPartyId('alice'))]);
  await backup('users');
  await backup('validator-1');
  expect(await planned('unknown.json')).toContainEqual(
    expect.stringMatching(/^It is not known which users were added since the backup: .* \(users\/1\)\.$/),
  );
  await backup('users');
  expect(await planned('none.json')).toContainEqual(
    expect.stringMatching(/^No users, rights, parties or packages were added between /),
  );
  addUser(state, 'bob', [buildActAsRight(buildPartyId('bob'))]);
  state.users.get('alice')?.rights.push(buildActAsRight(buildPartyId('shop')));
  state.packages.push('5f0c');
  await backup('users');
  const added = [
    `added since: user bob: CanActAs ${buildPartyId('bob')}`,
    `added since: right of user alice: CanActAs ${buildPartyId('shop')}`,
    'added since: package 5f0c: upload the DAR that has it',
  ];
  const after = await planned('three.json');
  expect(after).toContainEqual(expect.stringContaining('`ledgerhold restore users --node users --set users/3`'));
  expect(after.filter((line) => line.startsWith('added since: '))).toEqual(added);

  await recordRestored('three.json');
  state.users.delete('bob');
  state.users.get('alice')?.rights.pop();
  await backup('users');
  const restored = await fixture.run(['restore', 'users']);
  expect(restored.json).toMatchObject({ code: 'USERS_RESTORED', set: 'users/3' });
  expect([...state.users.keys()]).toEqual(['alice', 'bob']);
  expect((await planned('again.json')).filter((line) => line.startsWith('added since: '))).toEqual(added);
});

test.each([
  ['altered', (signed: string) => signed.replace('"manual"', '"schedule"')],
  ['cut off', (signed: string) => signed.slice(0, 100)],
])('`restore users` names the newer backup that it skips, if its manifest is %s', async (_, damage) => {
  const key = 'vault/sets/users/manifests/00000003.json';
  const signed = await readText(fixture, key);
  await writeFile(join(fixture.folder, key), damage(signed));
  const { json, stderr } = await fixture.run(['restore', 'users']);
  await writeFile(join(fixture.folder, key), signed);
  expect(json).toMatchObject({ set: 'users/2' });
  expect(stderr).toContain('users/3 is skipped');
});

test('restore planning succeeds even if backups of the participant’s user list are damaged', async () => {
  const manifest = (n: number) => join(fixture.folder, `vault/sets/users/manifests/0000000${n}.json`);
  await writeFile(manifest(4), '{');
  expect(await planned('damaged.json')).toEqual(
    expect.arrayContaining(['users/4 is skipped', '--set users/3'].map((text) => expect.stringContaining(text))),
  );
  for (const n of [1, 2, 3]) await writeFile(manifest(n), '{');
  const lines = await planned('all-damaged.json');
  expect(lines).toContainEqual(expect.stringContaining('users/3 is skipped'));
  expect(lines.filter((line) => line.includes('added since: '))).toEqual([]);
});

const afterOf = ({ json }: Awaited<ReturnType<CliFixture['run']>>): string[] => {
  expect(json).toMatchObject({ code: 'PLANNED' });
  return (json as unknown as { plan: { after: string[] } }).plan.after;
};
