/** What the role of a node's machine can make the stack delete. */

import { expect, test } from '@jest/globals';
import { buildExecutionArn } from '#core/aws/executions.ts';
import { NodeName } from '#core/names.ts';
import { Manifest, type Reason } from '#core/sets/manifest.ts';
import { toSlot } from '#core/time/schedule.ts';
import { run } from '#lambdas/retain-node/run.ts';
import { getManifestKey } from '#vault/layout/layout.ts';
import { putSigned } from '#vault/logs/documents.ts';
import { readManifest } from '#vault/logs/manifests.ts';
import { CountingVault } from '../../fakes/counting-vault.ts';
import { buildToyRun, createToySteps, generateKeys, toyProtocol } from '../../support/sets/toy-sets.ts';

const keys = generateKeys();
const node = NodeName.parse('toy-1');
const STACK = { account: '111111111111', region: 'eu-central-1' };
const machines = [{ node, schedule: { everySeconds: 86_400, timeZone: 'UTC' } }];
const at = (day: number, minute = 0) => new Date(Date.UTC(2026, 10, day, 0, minute));

const LONG_LIVED = { ...toyProtocol, restore: { ...toyProtocol.restore, maxAgeDays: 3650 } };

interface Claims {
  readonly reason?: Reason;
  readonly holder?: string;
}

async function createVault(days: number) {
  const vault = new CountingVault();

  async function backUp(
    time: Date,
    { reason = 'schedule', holder = 'host/-/-/1/-/nonce' }: Claims = {},
  ): Promise<void> {
    vault.modifiedAt.setTime(time.getTime());
    const steps = createToySteps({ vault, keys, now: () => time }, buildToyRun(toSlot(time), { reason }));
    await steps.claim(holder);
    await steps.capture();
    await steps.seal();
  }

  async function retain(time: Date, config: object = { scheduled: [node], machines }): Promise<string[]> {
    vault.modifiedAt.setTime(time.getTime());
    const { expired } = await run(
      { node },
      {
        vault,
        janitor: vault,
        network: 'toy-net',
        stack: STACK,
        signer: keys.signer,
        clock: { now: () => time },
        snapshots: { list: async () => [], remove: async () => 'removed' as const },
        lookupProtocol: (name) => (name === 'toy' ? toyProtocol : LONG_LIVED),
        policy: { keep: { keepLast: 3 }, timeZone: 'UTC', ...config },
      },
    );
    return expired;
  }

  /** Adds a changed copy of a manifest as the next one. */
  async function forgeAfter(seq: number, changes: object): Promise<void> {
    const real = await readManifest(vault, node, seq);
    const forged = Manifest.parse({ ...real?.value, seq: seq + 1, previous: real?.sha256, ...changes });
    await putSigned(vault, keys.signer, getManifestKey(node, seq + 1), forged);
  }

  for (let day = 1; day <= days; day += 1) await backUp(at(day));
  return { vault, backUp, forgeAfter, retain };
}

test('a flood of backups expires the real ones no faster than the schedule', async () => {
  const { backUp, retain } = await createVault(3);
  for (const minute of [1, 2, 3, 4]) await backUp(at(3, minute));
  expect(await retain(at(3, 30))).toEqual([]);

  await backUp(at(4));
  expect(await retain(at(4, 30))).toEqual(['toy-1/1']);
});

test('the flood does not count once the node has left the config, although its leases name the stack', async () => {
  const { backUp, retain } = await createVault(3);
  await retain(at(3, 1));
  for (const minute of [2, 3, 4]) await backUp(at(3, minute), { holder: buildExecutionArn(STACK, 'backup', 'run') });

  expect(await retain(at(3, 30), { scheduled: [] })).toEqual([]);
  expect(await retain(at(20), { scheduled: [] })).toEqual([]);
});

test('a manifest that names the files of another backup does not take them along', async () => {
  const { vault, backUp, forgeAfter, retain } = await createVault(0);
  await backUp(at(1), { reason: 'pre-upgrade' });
  await forgeAfter(1, { slot: toSlot(at(1, 5)), reason: 'schedule' });
  for (const day of [2, 3, 4]) await backUp(at(day));

  expect(await retain(at(4, 30))).toEqual(['toy-1/2']);
  expect([...vault.objects.keys()]).toContain(`sets/${node}/runs/${toSlot(at(1))}/1/app.bin`);
});

test('a manifest that claims the run of another backup stops retention', async () => {
  const { backUp, forgeAfter, retain } = await createVault(0);
  await backUp(at(1), { reason: 'pre-upgrade' });
  await forgeAfter(1, { reason: 'schedule' });
  for (const day of [2, 3, 4]) await backUp(at(day));

  await expect(retain(at(4, 30))).rejects.toThrow('was stored twice');
});

test('a manifest that names another ledger opens no gap', async () => {
  const { backUp, forgeAfter, retain } = await createVault(0);
  await backUp(at(1), { reason: 'pre-upgrade' });
  for (const day of [25, 48, 49, 50]) await backUp(at(day));
  await forgeAfter(5, { slot: toSlot(at(50, 5)), protocol: 'other' });

  expect(await retain(at(60))).toEqual([]);
});
