import { readFile, utimes, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { createSnapshotJanitor } from '#aws/snapshots/janitor.ts';
import { NetworkName, NodeName } from '#core/names.ts';
import type { Signer } from '#core/ports.ts';
import type { RetentionPolicy } from '#core/sets/retention-policy.ts';
import { DAY_MS } from '#core/time/day.ts';
import { toRecordedSchedule } from '#core/time/recorded-schedule.ts';
import { toSlot } from '#core/time/schedule.ts';
import { run as retainNode } from '#lambdas/retain-node/run.ts';
import { createFolderJanitor } from '#local/folder/folder-vault.ts';
import { getProtocol } from '#protocols/registry.ts';
import { serve } from '#test/support/loopback.ts';
import { startStack, type TestStack } from '#test/support/restore/rds-stack.ts';
import { backUpParticipant } from '#test/support/retention/site.ts';
import { generateKeys } from '#test/support/sets/toy-sets.ts';
import { getLeasesPrefix } from '#vault/layout/layout.ts';
import { requestForget } from '#vault/sets/forget-requests.ts';

const CALLER = 'arn:aws:sts::111111111111:assumed-role/OnCall/ann';

async function startWithThreeBackups(retention: string) {
  const stack = await startStack({ more: `retention: ${retention}\n` });
  for (const _ of [2, 3]) await stack.backUp('bank');
  return stack;
}

/** The hourly pass of the deployed function. */
const retain = ({ vault, folder, keys, rds, now }: TestStack, keep: RetentionPolicy, node = 'bank') =>
  retainNode(
    { node: NodeName.parse(node) },
    {
      vault,
      network: 'acme',
      janitor: createFolderJanitor(join(folder, 'vault')),
      signer: keys.signer,
      clock: { now },
      snapshots: createSnapshotJanitor(rds.client(), 'acme'),
      stack: rds.state,
      policy: { keep, timeZone: 'UTC' },
      lookupProtocol: getProtocol,
    },
  );

test('`prune --stack` previews the deployed decision, and ends the wait for a shortened policy', async () => {
  await using stack = await startWithThreeBackups('{ keepLast: 1 }');
  await retain(stack, { keepLast: 1, history: 'forever' });
  const expired = ['bank/1', 'bank/2'];
  expect(await retain(stack, { keepLast: 1 })).toMatchObject({ expired: [] });
  expect(await stack.json('prune', '--dry-run')).toMatchObject({ nodes: [{ skipped: 'aws', expired }] });
  expect(await retain(stack, { keepLast: 1 })).toMatchObject({ expired: [] });
  expect(await stack.json('prune')).toMatchObject({ nodes: [{ skipped: 'aws', expired: [] }] });
  expect(stack.rds.state.snapshots.size).toBe(3);
  expect(await retain(stack, { keepLast: 1 })).toMatchObject({ expired });
});

test('`prune --damaged --stack` lets the deployed function remove a backup without its snapshot', async () => {
  await using stack = await startWithThreeBackups('{ keepLast: 3 }');
  const { snapshots } = stack.rds.state;
  snapshots.delete([...snapshots.keys()][0] ?? '');
  await stack.json('prune', '--damaged', '--dry-run');
  expect(await retain(stack, { keepLast: 3 })).toMatchObject({ expired: [], damaged: ['bank/1'] });
  const notes = [expect.stringMatching(/^bank\/1 is given up/)];
  expect(await stack.json('prune', '--damaged')).toMatchObject({ nodes: [{ notes }] });
  expect(await retain(stack, { keepLast: 3 })).toMatchObject({ expired: ['bank/1'], damaged: [] });
});

test('`hold --stack` names the caller, and the deployed function obeys it', async () => {
  await using stack = await startWithThreeBackups('{ keepLast: 1 }');
  const identity = `<GetCallerIdentityResult><Arn>${CALLER}</Arn><Account>111111111111</Account></GetCallerIdentityResult>`;
  await using sts = await serve((_, response) =>
    response.end(`<GetCallerIdentityResponse>${identity}</GetCallerIdentityResponse>`),
  );
  process.env['AWS_ENDPOINT_URL_STS'] = sts.origin;
  await stack.json('hold', 'bank/1', '--reason', 'case 7');
  expect(await stack.json('hold', 'bank/1', '--release', '--dry-run')).toMatchObject({
    ends: [expect.stringContaining(CALLER)],
    expires: ['bank/1'],
  });
  expect(await retain(stack, { keepLast: 1 })).toMatchObject({ expired: ['bank/2'] });
});

/** Retires `bank` by a new name. */
async function renameNode({ folder }: TestStack): Promise<void> {
  const file = join(folder, 'ledgerhold.yaml');
  await writeFile(file, (await readFile(file, 'utf8')).replace('name: bank', 'name: bank-eu'));
}

test('the deployed function removes a retired node’s snapshots as previewed, and the rest eight days after `--forget`', async () => {
  await using stack = await startWithThreeBackups('{ keepLast: 2 }');
  await renameNode(stack);
  expect(await stack.json('prune', '--node', 'bank', '--dry-run')).toMatchObject({
    nodes: [{ skipped: 'aws', expired: ['bank/1'] }],
  });
  expect(await stack.json('prune', '--dry-run')).toMatchObject({
    nodes: [{ node: 'bank-eu' }, { node: 'bank', skipped: 'aws', expired: ['bank/1'] }],
  });
  expect(await stack.json('prune', '--forget', 'bank')).toMatchObject({
    ok: true,
    nodes: [{ skipped: 'aws', expired: [] }],
  });

  stack.shiftClock(7 * DAY_MS);
  expect(await retain(stack, { keepLast: 2 })).toMatchObject({ expired: ['bank/1'] });
  stack.shiftClock(2 * DAY_MS);
  expect(await retain(stack, { keepLast: 2 })).toMatchObject({ expired: ['bank/2', 'bank/3'] });
  expect(stack.rds.state.snapshots.size).toBe(0);
});

test('a damaged backup also stays for eight days after `--forget`, without an alarm', async () => {
  await using stack = await startWithThreeBackups('{ keepLast: 3 }');
  const { snapshots } = stack.rds.state;
  snapshots.delete([...snapshots.keys()][0] ?? '');
  await renameNode(stack);
  await stack.json('prune', '--forget', 'bank/1');

  expect(await retain(stack, { keepLast: 3 })).toMatchObject({ expired: [], damaged: [] });
  stack.shiftClock(9 * DAY_MS);
  expect(await retain(stack, { keepLast: 3 })).toMatchObject({ expired: ['bank/1'] });
});

test('a request to forget has no effect after a newer backup, or with a forged signature', async () => {
  await using stack = await startStack();
  const request = (signer: Signer) => requestForget({ vault: stack.vault, signer, clock: stack }, 'bank', [1], 'ann');
  await request(stack.keys.signer);
  await stack.backUp('bank');
  await request(generateKeys().signer);

  stack.shiftClock(9 * DAY_MS);
  expect(await retain(stack, {})).toMatchObject({ expired: [] });
});

test('a request to forget is void once a run has claimed a slot', async () => {
  await using stack = await startStack();
  await requestForget({ vault: stack.vault, signer: stack.keys.signer, clock: stack }, 'bank', [1], 'ann');

  stack.shiftClock(DAY_MS);
  const lease = `${getLeasesPrefix('bank', toSlot(stack.now()))}00000001.json`;
  await stack.vault.putOnce(lease, Buffer.from('{}'));
  await utimes(join(stack.folder, 'vault', lease), stack.now(), stack.now());

  stack.shiftClock(8 * DAY_MS);
  expect(await retain(stack, {})).toMatchObject({ expired: [] });
});

describe('a node that a machine backs up into the stack’s vault', () => {
  const LAST = { keepLast: 1 };

  async function startWithMachine() {
    const stack = await startStack({ more: 'retention: { keepLast: 1 }\n' });
    const schedule = toRecordedSchedule({ enabled: true, everySeconds: 86_400, timeZone: 'UTC' });
    const run = { network: NetworkName.parse('acme'), schedule };

    for (const seq of [1, 2, 3]) {
      stack.shiftClock(3_600_000);
      await backUpParticipant(stack.vault, stack.keys, stack.now(), seq, { name: 'branch', run });
    }
    return stack;
  }

  test('keeps its backups, is in no preview, and cannot be taken from its scheduler', async () => {
    await using stack = await startWithMachine();

    expect(await stack.json('status')).toMatchObject({ otherNodes: [{ node: 'branch', isBackedUpElsewhere: true }] });
    expect(await stack.json('prune', '--dry-run')).toMatchObject({ nodes: [{ node: 'bank' }] });
    expect(await stack.json('prune', '--node', 'branch')).toMatchObject({ ok: false });
    expect(await retain(stack, LAST, 'branch')).toMatchObject({ expired: [] });
  });

  test('is pruned after its backups have stopped, once a person has run the command that `status` names', async () => {
    await using stack = await startWithMachine();
    const expired = ['branch/1', 'branch/2'];
    stack.shiftClock(5 * DAY_MS);

    const settle = expect.stringContaining('prune --node branch');
    expect(await stack.json('status')).toMatchObject({ otherNodes: [{ isBackedUpElsewhere: false, settle }] });
    expect(await stack.json('prune', '--node', 'branch', '--dry-run')).toMatchObject({ nodes: [{ expired }] });
    expect(await retain(stack, LAST, 'branch')).toMatchObject({ expired: [] });

    await stack.json('prune', '--node', 'branch');
    expect(await stack.json('status')).not.toHaveProperty('otherNodes');
    expect(await stack.json('prune', '--dry-run')).toMatchObject({ nodes: [{}, { node: 'branch', expired }] });
    expect(await retain(stack, LAST, 'branch')).toMatchObject({ expired });
  });

  test('loses only the backup that `--forget` names, which the preview shows', async () => {
    await using stack = await startWithMachine();
    stack.shiftClock(5 * DAY_MS);
    await stack.json('prune', '--forget', 'branch/2');

    const notes = [expect.stringContaining('the stack removes branch/2 after')];
    expect(await stack.json('prune', '--dry-run')).toMatchObject({
      nodes: [{}, { node: 'branch', expired: [], notes }],
    });

    stack.shiftClock(20 * DAY_MS);
    expect(await retain(stack, LAST, 'branch')).toMatchObject({ expired: ['branch/2'] });
    expect(await retain(stack, LAST, 'branch')).toMatchObject({ expired: [] });
  });
});
