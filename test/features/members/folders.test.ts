import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { assertSeparateFolder } from '#features/members/folders.ts';
import { listMembersServedByThisMachine, recheckWaitingMembers } from '#features/members/local-delivery.ts';
import type { OpenRegistry } from '#features/members/registry.ts';
import { readMember, readMembers, updateMember } from '#vault/members/members.ts';
import { createDeliveryFixture } from '../../support/members/delivery-fixture.ts';

let home: string;
beforeEach(async () => {
  home = await mkdtemp(join(tmpdir(), 'ledgerhold-shares-'));
  await mkdir(join(home, 'share/inner'), { recursive: true });
});
afterEach(() => rm(home, { recursive: true }));

async function registered(config: object = {}): Promise<OpenRegistry> {
  const { registry } = createDeliveryFixture();
  await updateMember(registry, 'bank-a', {
    what: 'register',
    destination: { kind: 'folder', path: join(home, 'share') },
  });
  return { ...registry, ctx: { config: { vault: {}, ...config }, path: (path: string) => path } } as never;
}

test.each(['share', 'share/inner', '.'])(
  'a consortium member’s folder is refused if it overlaps another member’s: %s',
  async (path) => {
    const registry = await registered();
    await expect(assertSeparateFolder(registry, 'bank-b', join(home, path))).rejects.toThrow('bank-a');
    await assertSeparateFolder(registry, 'bank-b', join(home, 'share-of-bank-b'));
    await assertSeparateFolder(registry, 'bank-a', join(home, path));
  },
);

test.each([true, false])('a consortium member gets backups only if enabled in the config: %s', async (enabled) => {
  const registry = await registered({ members: [{ id: 'bank-a', folder: './a', enabled }] });
  const { members } = await readMembers(registry.vault);
  expect(await listMembersServedByThisMachine(registry, members)).toHaveLength(enabled ? 1 : 0);
});

test('suspended uploads to a consortium member’s disk resume only once that disk is available again', async () => {
  const registry = await registered();
  const fault = { name: 'NO_SUCH_FOLDER', message: 'm', remedy: 'r' };
  await updateMember(registry, 'bank-a', { what: 'suspend', fault });
  const stateAfter = async (faults: readonly object[]) => {
    const openDestination = () => ({ check: async () => faults });
    await recheckWaitingMembers({ ...registry, openDestination } as never, () => true);
    return (await readMember(registry.vault, 'bank-a'))?.value.state;
  };
  expect(await stateAfter([fault])).toBe('suspended');
  expect(await stateAfter([])).not.toBe('suspended');
});
