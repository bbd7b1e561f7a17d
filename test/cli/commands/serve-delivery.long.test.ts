import { once } from 'node:events';
import { mkdir, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { VaultUnavailable } from '#core/vault.ts';
import { assessNetwork } from '#features/checks/assess.ts';
import { type OpenRegistry, openOrInitializeMemberRegistry } from '#features/members/registry.ts';
import { createMembersJob } from '#features/serve/jobs/delivery.ts';
import type { Context } from '#features/shared/context.ts';
import type { MemberStatus } from '#vault/members/status.ts';
import { type ChainCli, startChainCli } from '../../support/chain/cli.ts';
import { loadTestContext } from '../../support/context.ts';

let fixture: ChainCli;
let now: Date;
beforeEach(async () => {
  now = new Date('2026-11-01T00:00:30Z');
  fixture = await startChainCli(24, () => now);
  for (const member of ['bank-a', 'bank-b']) {
    await mkdir(join(fixture.cwd, member));
    await fixture.cli('members', 'add', member, '--folder', member, '--deliver');
  }
});
afterEach(async () => fixture[Symbol.asyncDispose]());

const members = async () => (await fixture.cli('members', 'list')).json()['members'];

/** What `serve` does for the members, in this process. */
async function turnsHere(among: (registry: OpenRegistry) => OpenRegistry = (registry) => registry) {
  const notes = [] as string[];
  const loaded = await loadTestContext({ cwd: fixture.cwd, env: {}, clock: { now: () => now } });
  const ctx: Context = { ...loaded, report: ({ message }) => void notes.push(message) };
  const open = async () => among(await openOrInitializeMemberRegistry(ctx));
  const listAlarms = async () =>
    (await assessNetwork(ctx)).findings.flatMap(({ id, alarm, subject }) =>
      id === 'members' ? [[alarm, subject]] : [],
    );
  return { turns: createMembersJob({ open, ctx }), notes, listAlarms };
}

test('serve sends each new backup to active consortium members, and reports the suspended ones', async () => {
  const served = await fixture.cli('serve', '--once');
  expect(served.json()).toMatchObject({ code: 'SERVED' });
  expect(served.stderr).toMatch(/bank-b: \d+ files delivered/);
  expect(await members()).toMatchObject([{ progress: 1 }, { progress: 1 }]);

  await rename(join(fixture.cwd, 'bank-b'), join(fixture.cwd, 'away'));
  now = new Date('2026-11-01T06:00:30Z');
  const again = await fixture.cli('serve', '--once');
  expect(again.exit).toBe(5);
  expect(again.json()).toMatchObject({
    failures: [{ step: 'delivery', subject: 'bank-b', error: { name: 'ANOTHER_FOLDER' } }],
  });
  expect(again.stderr).toMatch(/bank-b: MEMBER_SUSPENDED raised: .*\(error code ANOTHER_FOLDER\)/);
  expect(await members()).toMatchObject([{ progress: 1, fault: null }, { state: 'suspended' }]);
});

test('a conflicting file in one consortium member’s storage is reported for that member only', async () => {
  await fixture.cli('serve', '--once');
  const unfinished = join(fixture.cwd, 'bank-b/ledgerhold/acme/bank-b/.ledgerhold-tmp');
  await rm(unfinished, { recursive: true });
  await writeFile(unfinished, 'x');
  now = new Date('2026-11-01T06:00:30Z');
  const { stderr } = await fixture.cli('serve', '--once');
  expect(stderr).toMatch(/bank-b: MEMBER_SUSPENDED raised: .*\(error code IN_THE_WAY\)/);
  expect(await members()).toMatchObject([
    { state: 'active', progress: 1 },
    { state: 'suspended', fault: { name: 'IN_THE_WAY' } },
  ]);
});

test('serve checks a consortium member’s bucket or folder again after a week', async () => {
  await fixture.cli('serve', '--once');
  now = new Date('2026-11-09T00:00:30Z');
  await fixture.cli('serve', '--once');
  expect(await members()).toMatchObject([{ check: { at: now.toISOString() } }, { check: { at: now.toISOString() } }]);
});

test('serve reports one consortium member’s damaged upload record, and still checks the others', async () => {
  await mkdir(join(fixture.cwd, 'bank-c'));
  await fixture.cli('members', 'add', 'bank-c', '--folder', 'bank-c', '--deliver');
  await fixture.cli('serve', '--once');
  const receipts = join(fixture.cwd, 'vault', 'deliveries', 'bank-a');
  const [receipt = ''] = (await readdir(receipts)).filter((name) => name.endsWith('.json')).toReversed();
  await writeFile(join(receipts, receipt), '{}');
  await rename(join(fixture.cwd, 'bank-c'), join(fixture.cwd, 'away'));
  now = new Date('2026-11-09T00:00:30Z');
  const { stderr } = await fixture.cli('serve', '--once');
  expect(stderr).toMatch(/bank-a: MEMBER_SUSPENDED raised: .*deliveries\/bank-a/);
  expect(stderr).toContain('bank-c: MEMBER_SUSPENDED raised: ');
  expect(stderr).not.toContain('bank-b: MEMBER_SUSPENDED');
  expect(stderr).toMatch(/bank-b: \d+ files of its copy read back/);
  expect(await members()).toMatchObject([
    { member: 'bank-b', check: { at: now.toISOString() } },
    { member: 'bank-c', state: 'suspended' },
    { member: 'bank-a', state: 'unreadable' },
  ]);
});

test('a damaged chain manifest does not keep serve from reporting suspended consortium members', async () => {
  await fixture.cli('serve', '--once');
  const manifests = join(fixture.cwd, 'vault', 'chain', 'consortium', 'manifests');
  const [manifest = ''] = (await readdir(manifests)).filter((name) => name.endsWith('.json')).toReversed();
  await writeFile(join(manifests, manifest), '{}');
  await rename(join(fixture.cwd, 'bank-b'), join(fixture.cwd, 'away'));
  now = new Date('2026-11-09T00:00:30Z');
  const { stderr } = await fixture.cli('serve', '--once');
  expect(stderr).toContain('consortium: SET_DAMAGED raised: ');
  expect(stderr).toMatch(/bank-b: MEMBER_SUSPENDED raised: .*\(error code NO_SUCH_FOLDER\)/);
  const listed = await fixture.cli('members', 'list');
  expect(listed.json()).toMatchObject({ code: 'DAMAGED', members: [{ state: 'active' }, { state: 'suspended' }] });
  expect((await fixture.cli('status')).json()).toMatchObject({
    code: 'DAMAGED',
    members: [{}, { state: 'suspended' }],
  });
});

test('serve still sends alarms about consortium members when re-reading all their files fails', async () => {
  await fixture.cli('serve', '--once');
  const versions = join(fixture.cwd, 'vault', 'members', 'bank-b');
  const [newest = ''] = (await readdir(versions)).toSorted().toReversed();
  await writeFile(join(versions, newest), '{}');
  await rename(join(fixture.cwd, 'signing-key.pem'), join(fixture.cwd, 'lost.pem'));
  const { turns, notes, listAlarms } = await turnsHere();
  await turns(AbortSignal.any([]));
  expect(notes.join()).toMatch(/what members have was not read back: .*signing-key/);
  expect(await listAlarms()).toEqual([['MEMBER_SUSPENDED', 'bank-b']]);
});

test('serve reports an unreachable vault when uploads to consortium members begin, and keeps running', async () => {
  const { turns, notes } = await turnsHere(() => {
    throw new VaultUnavailable('it is away', 'Wait.');
  });
  await turns(AbortSignal.any([]));
  expect(notes).toEqual(['the members cannot be served: it is away']);
});

describe('while one member is slow', () => {
  let slow: PromiseWithResolvers<void>;
  /** What was to be put and waits, or has waited: the member and the manifest's number. */
  let begun: string[];
  beforeEach(async () => {
    slow = Promise.withResolvers();
    begun = [];
    fixture.node.setHead(7);
    await fixture.cli('serve', '--once');
  });

  /** What a manifest waits for; default: all of `bank-b` for `slow`. `bank-b` takes as long to stop as is said. */
  const withSlow = (gate = (what: string) => (what.startsWith('bank-b') ? slow.promise : undefined), stopMs = 0) =>
    turnsHere((registry) => ({
      ...registry,
      openDestination: (member) => {
        const destination = registry.openDestination(member);
        const put: typeof destination.put = async (item, body, signal) => {
          const what = `${member.member} ${item.manifest}`;
          const opened = item.kind === 'seal' ? gate(what) : undefined;
          if (opened !== undefined) {
            begun.push(what);
            const stops = once(signal, 'abort').then(() => sleep(what.startsWith('bank-b') ? stopMs : 0));
            await Promise.race([opened, stops]);
          }
          return destination.put(item, body, signal);
        };
        return { ...destination, put };
      },
    }));
  const seal = async (hour: string, head: number) => {
    now = new Date(`2026-11-01T${hour}:00:30Z`);
    fixture.node.setHead(head);
    expect((await fixture.cli('backup', '--node', 'consortium')).exit).toBe(0);
  };
  const lacking = async () => ((await members()) as MemberStatus[]).map(({ chains: [chain] }) => chain?.manifests);
  /** Others may have waited for it for some moments; the test's time is the limit. */
  const until = async (...wanted: number[]) => {
    while ((await lacking()).join() !== wanted.join()) await sleep(50);
  };

  test('a slow consortium member does not delay uploads to the others, and catches up later', async () => {
    const { turns, notes } = await withSlow();
    await seal('06', 15);
    const first = turns(AbortSignal.any([]));
    while (begun.length < 1) await sleep(5);
    await seal('12', 23);
    await turns(AbortSignal.any([]));
    await until(0, 2);
    await turns(AbortSignal.any([]));
    slow.resolve();
    await first;
    expect(await lacking()).toEqual([0, 0]);
    // On a busy machine it is also said how far a delivery has come.
    expect(notes.filter((note) => /bank-b: .* delivered; its copy has/.test(note))).toHaveLength(2);
  });

  test('a consortium member that was suspended when serve started gets its files once resumed', async () => {
    const { turns } = await withSlow();
    await fixture.cli('members', 'suspend', 'bank-a');
    await seal('06', 15);
    const first = turns(AbortSignal.any([]));
    while (begun.length < 1) await sleep(5);
    await fixture.cli('members', 'resume', 'bank-a');
    await turns(AbortSignal.any([]));
    expect(await lacking()).toEqual([0, 1]);
    slow.resolve();
    await first;
  });

  test('on shutdown, serve waits for running uploads to consortium members, and cancels queued ones', async () => {
    const second = Promise.withResolvers<void>();
    const { turns } = await withSlow((what) => (what === 'bank-a 2' ? second.promise : slow.promise), 300);
    const end = new AbortController();
    await seal('06', 15);
    const first = turns(end.signal).catch((error: unknown) => error);
    while (begun.length < 2) await sleep(5);
    await seal('12', 23);
    await turns(end.signal);
    second.resolve();
    while (!begun.includes('bank-a 3')) await sleep(5);
    end.abort(new Error('Ctrl-C'));
    expect(await first).toEqual(new Error('Ctrl-C'));
  });
});
