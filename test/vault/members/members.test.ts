import { describe, expect, test } from '@jest/globals';
import { readMember, readMembers, readMemberVersions, updateMember } from '#vault/members/members.ts';
import { createDeliveryFixture } from '../../support/members/delivery-fixture.ts';

const bytes = (text: string) => Buffer.from(text);

describe('the registry of members', () => {
  test('every change to a consortium member’s settings is kept with its author and time', async () => {
    const { vault, register, registry } = createDeliveryFixture();
    await register('bank-a');
    await Promise.all([
      updateMember(registry, 'bank-a', { what: 'set', environmentBackupTarget: true }),
      updateMember(registry, 'bank-a', { what: 'set', chains: ['consortium'] }),
    ]);
    const versions = await readMemberVersions(vault, 'bank-a');
    expect(versions.map(({ value }) => value.what)).toEqual(['register', 'check', 'set', 'set']);
    expect(versions.at(-1)?.value).toMatchObject({
      environmentBackupTarget: true,
      chains: ['consortium'],
      by: 'a test',
    });
  });

  test.each(['edited', 'moved', 'truncated'])(
    'a consortium member whose settings file was %s is reported, and gets no uploads',
    async (how) => {
      const { vault, join, run, history, held, shared } = createDeliveryFixture();
      await history.seal(bytes('a'));
      await join('bank-a', 'bank-b');
      const key = 'members/bank-a/00000003.json';
      const text = Buffer.from(vault.objects.get(key) ?? []).toString();
      if (how === 'edited') vault.objects.set(key, bytes(text.replace('/bank-a', '/bank-x')));
      if (how === 'moved') vault.objects.set('members/bank-a/00000004.json', bytes(text));
      if (how === 'truncated') vault.objects.set(key, bytes(text.slice(0, 40)));
      const { members, unreadable } = await readMembers(vault);
      expect(members.map(({ value }) => value.member)).toEqual(['bank-b']);
      expect(unreadable).toMatchObject([{ id: 'bank-a', fault: { name: 'NotADocument' } }]);
      expect(unreadable[0]?.fault.message).toMatch(/^members\/bank-a\/0000000/);
      await run();
      expect(held('bank-a')).toEqual([]);
      expect(held('bank-b')).toEqual(shared());
    },
  );

  test.each([
    ['edited', (version: object) => ({ ...version, by: 'nobody' })],
    ['deleted', () => undefined],
  ])('reading a consortium member’s settings fails if their previous version was %s', async (_, edit) => {
    const { vault, join } = createDeliveryFixture();
    await join('bank-a');
    const newest = (await readMember(vault, 'bank-a'))?.value.n ?? 0;
    const key = `members/bank-a/${String(newest - 1).padStart(8, '0')}.json`;
    const edited = edit(JSON.parse(Buffer.from(vault.objects.get(key) ?? []).toString()));
    if (edited === undefined) vault.objects.delete(key);
    else vault.objects.set(key, Buffer.from(JSON.stringify(edited)));
    const refusal = { name: 'NotADocument', message: expect.stringContaining('does not follow the version before it') };
    await expect(readMember(vault, 'bank-a')).rejects.toMatchObject(refusal);
  });
});
