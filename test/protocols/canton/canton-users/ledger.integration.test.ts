import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { cantonUsers } from '#protocols/canton/canton-users/canton-users.ts';
import { cantonUsersLedger } from '#protocols/canton/canton-users/ledger.ts';
import { behavesLikeALedger } from '#test/conformance/behaves-like-a-ledger.ts';
import { behavesLikeAProtocol } from '#test/conformance/behaves-like-a-protocol.ts';
import {
  addParty,
  addUser,
  buildActAsRight,
  buildPartyId,
  createEmptyParticipant,
  type MockLedgerApi,
  startLedgerApi,
} from '#test/fakes/canton/ledger-api.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { readAllFiles } from '#test/support/secret-finder.ts';

behavesLikeAProtocol(cantonUsers, {});
behavesLikeALedger(cantonUsersLedger, {
  name: 'bank-users',
  protocol: 'canton-users',
  ledgerApi: 'http://127.0.0.1:7575',
});

let cwd = '';
let recipient = '';
let participant: MockLedgerApi;
/** What the first backup said. */
let sealed: Record<string, unknown> = {};
const alice = buildPartyId('alice');
const bob = buildPartyId('bob');
const external = buildPartyId('external', `1220${'ef'.repeat(32)}`);
const config = (ledgerApi: string) => `network: acme
vault: { folder: ./vault }
encryption: { recipients: [${recipient}] }
signing: { keyFile: ./signing-key.pem }
nodes:
  - { name: bank-users, protocol: canton-users, ledgerApi: '${ledgerApi}' }
`;
const cli = (...args: string[]) => runCli(args, { cwd, env: { ...process.env } });
const json = async (...args: string[]) => (await cli(...args, '--json')).json();

beforeAll(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-users-'));
  await writeFile(join(cwd, 'public-key.pem'), await generateSigningKeyFile(join(cwd, 'signing-key.pem')));
  const age = await generateAgeIdentity();
  await writeFile(join(cwd, 'identity.txt'), age.identity);
  recipient = age.recipient;
  participant = await startLedgerApi(createEmptyParticipant(), { pageSize: 2 });
  const { state } = participant;
  for (const party of [alice, bob, external]) addParty(state, party);
  for (const n of [1, 2, 3]) addParty(state, buildPartyId(`stranger-${n}`), false);
  addUser(state, 'alice', [buildActAsRight(alice)], { primaryParty: alice });
  addUser(state, 'bob@example.com', [buildActAsRight(bob), { kind: { ParticipantAdmin: { value: {} } } }]);
  addUser(state, 'idle', [], { isDeactivated: true });
  state.providers.set('partner', {
    identityProviderId: 'partner',
    issuer: 'https://partner.example',
    jwksUrl: 'https://partner.example/keys',
  });
  state.packages.push('1234');
  await writeFile(join(cwd, 'ledgerhold.yaml'), config(participant.origin));
  sealed = await json('backup');
});
afterAll(async () => {
  await participant[Symbol.asyncDispose]();
  await rm(cwd, { recursive: true, force: true });
});

describe('the users of a participant', () => {
  test('a Canton node’s user accounts are checked, backed up, verified and restore-tested', async () => {
    expect(await json('plan')).toMatchObject({ code: 'PLANNED' });
    const { stdout } = await cli('doctor', '--verbose');
    expect(stdout).toContain(`bank-users: users of ${participant.state.id}`);
    expect(stdout).toContain('users of the identity providers partner are not backed up');
    expect(sealed).toMatchObject({ code: 'SEALED', verdict: 'proven' });
    expect(await json('verify', '--deep', '--identity', 'identity.txt')).toMatchObject({ code: 'PROVEN_DEEP' });
    expect(await json('drill', '--identity', 'identity.txt')).toMatchObject({ code: 'DRILL_PASSED' });
  });

  test('a Canton node’s user accounts are stored encrypted, and backup metadata has only their count', async () => {
    for (const { name, bytes } of await readAllFiles(join(cwd, 'vault'))) {
      expect([name, bytes.includes('alice')]).toEqual([name, false]);
    }
    expect(await json('show', 'bank-users/1')).toMatchObject({ signed: { facts: { 'users.users': '3' } } });
  });
});

describe('a participant restored to a time before its users were created', () => {
  let restored = createEmptyParticipant();
  const usersRestore = (...args: string[]) => [
    'restore',
    'users',
    '--config',
    'new.yaml',
    '--identity',
    'identity.txt',
    ...args,
  ];
  let fresh: MockLedgerApi;
  let fault: (method: string, path: string) => number | undefined = () => undefined;
  beforeEach(async () => {
    restored = createEmptyParticipant();
    fresh = await startLedgerApi(restored, { pageSize: 2, fault: (method, path) => fault(method, path) });
    addUser(restored, 'alice', [], { primaryParty: alice });
    addUser(restored, 'mallory', [buildActAsRight(alice)]);
    restored.times = [
      { synchronizerId: restored.synchronizers[0]?.synchronizerId ?? '', recordTime: '2026-11-20T00:00:00Z' },
    ];
    await writeFile(join(cwd, 'new.yaml'), config(fresh.origin));
  });
  afterEach(async () => fresh[Symbol.asyncDispose]());

  test('a dry run of restoring Canton users lists how the node differs from the backup, and changes nothing', async () => {
    const { stdout } = await cli(...usersRestore('--dry-run'));
    expect(stdout).toContain(`  - user bob@example.com: CanActAs ${bob}, ParticipantAdmin\n`);
    expect(stdout).toContain(`  - right of user alice: CanActAs ${alice}\n`);
    expect(stdout).toContain('  - identity provider partner\n');
    expect(stdout).toContain(
      `  - party ${bob}: may come back by itself; run this again after \`restore await-dedup\`\n`,
    );
    expect(stdout).toContain(`  - party ${external}: may come back by itself`);
    expect(stdout).toContain('  - package 1234: upload the DAR that has it\n');
    expect(stdout).toContain('  - user mallory is there, and was not at the backup\n');
    expect(fresh.calls.filter((call) => call.startsWith('POST'))).toEqual([]);
  });

  test('a user restore continues past a user that fails, and a rerun adds that user', async () => {
    let users = 0;
    fault = (method, path) => {
      if (method !== 'POST' || path !== '/v2/users') return undefined;
      users += 1;
      return users === 1 ? 500 : undefined;
    };
    const ended = await cli(...usersRestore(), '--json');
    expect([ended.exit, ended.json()]).toMatchObject([4, { code: 'USERS_MISSING', failed: [expect.any(String)] }]);
    expect(restored.users.size).toBe(3);
    fault = () => undefined;
    expect(await json(...usersRestore())).toMatchObject({ code: 'USERS_RESTORED', failed: [] });
    expect(restored.users.size).toBe(4);
  });

  test('restoring Canton users adds the missing users, and keeps the existing ones', async () => {
    restored.times = [
      { synchronizerId: restored.synchronizers[0]?.synchronizerId ?? '', recordTime: '2099-01-01T00:00:00Z' },
    ];
    expect(await json(...usersRestore())).toMatchObject({ code: 'USERS_RESTORED', failed: [] });
    const { state } = participant;
    for (const id of ['alice', 'bob@example.com', 'idle']) expect(restored.users.get(id)).toEqual(state.users.get(id));
    expect(restored.users.get('mallory')?.rights).toEqual([buildActAsRight(alice)]);
    expect([...restored.parties.keys()].toSorted()).toEqual([alice, bob]);
    expect([...restored.providers.keys()]).toEqual(['partner']);
    expect((await cli(...usersRestore())).stdout).toContain(`party ${external}: its keys are elsewhere`);
  });

  test('before Canton 3.6, ledger accounts are restored only if the operator says the node has caught up', async () => {
    delete restored.times;
    await cli(...usersRestore());
    const { stdout } = await cli(...usersRestore());
    expect(stdout).toContain(`party ${bob}: may come back by itself; run this again with --caught-up`);
    expect(stdout).not.toContain('is missing');
    expect(restored.parties.size).toBe(0);
    await cli(...usersRestore('--caught-up'));
    expect([...restored.parties.keys()].toSorted()).toEqual([alice, bob]);
  });

  test('restoring Canton users creates no parties while the node is behind, even with --caught-up', async () => {
    expect(await json(...usersRestore('--caught-up'))).toMatchObject({ code: 'USERS_RESTORED' });
    expect(restored.parties.size).toBe(0);
  });

  test('restoring a Canton node’s users a second time changes nothing', async () => {
    restored.times = [
      { synchronizerId: restored.synchronizers[0]?.synchronizerId ?? '', recordTime: '2099-01-01T00:00:00Z' },
    ];
    expect(await json(...usersRestore())).toMatchObject({ code: 'USERS_RESTORED' });
    const before = fresh.calls.length;
    expect(await json(...usersRestore())).toMatchObject({ code: 'USERS_RESTORED', created: [] });
    expect(fresh.calls.slice(before).filter((call) => call.startsWith('POST'))).toEqual([]);
  });

  test('a restore plan for Canton users says to run `restore users`, not `restore apply`', async () => {
    const { stdout } = await cli('restore', 'plan', '--out', 'plan.json', '--config', 'new.yaml');
    expect(stdout).toContain('Run `ledgerhold restore users` when the restored participant runs');
    expect(stdout).not.toContain('restore apply');
  });

  test('restoring Canton users into a different node than the backed-up one is refused', async () => {
    await using other = await startLedgerApi({ ...createEmptyParticipant(), id: buildPartyId('other') });
    await writeFile(join(cwd, 'other.yaml'), config(other.origin));
    const ended = await cli('restore', 'users', '--config', 'other.yaml', '--identity', 'identity.txt', '--json');
    expect([ended.exit, ended.json()]).toMatchObject([5, { code: 'OTHER_PARTICIPANT' }]);
  });

  test('a new participant gets an export’s users once it hosts one of its parties, and no party without contracts', async () => {
    const users = [{ user: { id: 'carol', primaryParty: alice }, rights: [buildActAsRight(alice)] }];
    const parties = [alice, bob].map((party) => ({ party, isLocal: true }));
    const head = { format: 'ledgerhold/canton-users/1', participant: `PAR::${buildPartyId('old')}` };
    const lists = { identityProviders: [], users, parties, packages: [], synchronizers: [] };
    await mkdir(join(cwd, 'export'));
    await writeFile(
      join(cwd, 'export/users.json'),
      JSON.stringify({ ...head, at: '2026-11-01T00:00:00.000Z', ...lists }),
    );
    const importUsers = () => json('restore', 'users', '--config', 'new.yaml', '--export', 'export');

    expect(await importUsers()).toMatchObject({ code: 'NOT_IMPORTED' });
    addParty(restored, alice);
    expect(await importUsers()).toMatchObject({ code: 'USERS_RESTORED', byHand: [] });
    expect(restored.users.get('carol')?.rights).toEqual([buildActAsRight(alice)]);
    expect([...restored.parties.keys()]).toEqual([alice]);
  });
});

describe('the deduplication of a restored participant', () => {
  const [global] = createEmptyParticipant().synchronizers;
  const at = (recordTime: string) => [{ synchronizerId: global?.synchronizerId ?? '', recordTime }];
  const awaiting = ['restore', 'await-dedup', '--stopped', '2026-11-21T08:00:00Z'];
  afterEach(() => {
    participant.state.namesAll = false;
  });

  test('after a Canton restore, resubmitting commands is declared safe once the node has caught up', async () => {
    participant.state.times = at('2026-11-21T08:01:30Z');
    const { stdout } = await cli(...awaiting);
    expect(stdout).toContain('Commands can be submitted again');
    expect(stdout).toContain('has reached 2026-11-21T08:01:30.000000Z, and must pass 2026-11-21T08:01:00.000000Z');
  });

  test('waiting for a restored Canton node to catch up names the networks that it is disconnected from', async () => {
    const old = 'old::1220ab';
    const passed = 'passed::1220ab';
    participant.state.namesAll = true;
    participant.state.times = [
      ...at('2026-11-21T08:01:30Z'),
      { synchronizerId: old, recordTime: '2026-11-21T08:00:30Z' },
      { synchronizerId: passed, recordTime: '2026-11-21T08:01:10Z' },
    ];
    const { stderr, json: printed } = await cli(...awaiting, '--json');
    expect(printed()).toMatchObject({ code: 'DEDUPLICATES', notConnected: [old] });
    expect(stderr).toContain(`${old}: the participant is not connected to it`);
  });

  test('with `--tolerance` of 2 minutes, a restored Canton node must catch up 2 minutes further', async () => {
    participant.state.times = at('2026-11-21T08:01:30Z');
    let interrupt = () => {};
    const ended = await runCli([...awaiting, '--tolerance', '2 minutes'], {
      cwd,
      onStart: (send) => {
        interrupt = () => send('SIGINT');
      },
      onStderr: (text) => {
        if (text.includes('not yet')) interrupt();
      },
    });
    expect(ended.exit).toBe(130);
    expect(ended.stderr).toContain('must pass 2026-11-21T08:02:00.000000Z');
    expect(ended.stderr).not.toContain('must pass 2026-11-21T08:00:00.000000Z');
  });

  test('waiting for a restored node to catch up exits with 3 (unknown) on Canton older than 3.6', async () => {
    delete participant.state.times;
    const ended = await cli(...awaiting, '--json');
    expect([ended.exit, ended.json()]).toMatchObject([3, { code: 'TIMES_NOT_SHOWN' }]);
  });

  test.each([
    ['--stopped', '21.11.2026', 'is not a date or time'],
    ['--stopped', '2999-01-01', 'is later than now'],
    ['--tolerance', '60', 'is not a duration'],
  ])(
    'the command that waits for a restored Canton node to catch up rejects the option %s %s',
    async (option, value, why) => {
      const ended = await cli('restore', 'await-dedup', option, value, '--json');
      expect([ended.exit, ended.json()]).toMatchObject([2, { error: { message: expect.stringContaining(why) } }]);
    },
  );
});
