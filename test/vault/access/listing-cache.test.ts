import { expect, jest, test } from '@jest/globals';
import * as fc from 'fast-check';
import { type Vault, VaultUnavailable } from '#core/vault.ts';
import { forwardVault } from '#vault/access/forward.ts';
import { createListingCache, readInOnePass } from '#vault/access/listing-cache.ts';
import { CountingVault } from '../../fakes/counting-vault.ts';

test.each([1, 3, 5, 9])('cached listings are complete after a first page of %i keys', async (expected) => {
  const stored = new CountingVault();
  const keys = [1, 2, 3, 4, 5].map((n) => `a/${n}`);
  for (const key of keys) stored.overwrite(key, Buffer.from(key));
  const { vault, runPass } = createListingCache(stored);
  await runPass(async () => {
    for (const after of ['a/1', '', ...keys]) {
      const listed = await Array.fromAsync(vault.list('a/', after, expected), ({ key }) => key);
      expect(listed).toEqual(keys.filter((key) => key > after));
    }
    stored.overwrite('a/6', Buffer.from('new'));
    expect(await vault.stat('a/6')).toMatchObject({ size: 3 });
  });
  await stored.remove('a/2');
  expect(await vault.stat('a/2')).toBeUndefined();
});

test('passes share format.json once it exists, until the documents are forgotten', async () => {
  const stored = new CountingVault();
  const { vault, runPass, forgetDocuments } = createListingCache(stored);
  const readFormat = async () => (await runPass(() => vault.get('format.json')))?.length;
  expect(await readFormat()).toBeUndefined();
  stored.overwrite('format.json', Buffer.from('{}'));
  expect(await readFormat()).toBe(2);
  await stored.remove('format.json');
  expect(await readFormat()).toBe(2);
  forgetDocuments();
  expect(await readFormat()).toBeUndefined();
});

test('a single pass reads a document once, and the next sees that it has changed without a new size or date', async () => {
  const stored = new CountingVault();
  stored.overwrite('a/1', Buffer.from('old'));
  const readTwice = () =>
    readInOnePass(stored, async (view) => {
      await Array.fromAsync(view.list('a/'));
      await view.get('a/1');
      return Buffer.from((await view.get('a/1')) ?? []).toString();
    });

  expect(await stored.count(readTwice)).toBe(2);
  stored.objects.set('a/1', Buffer.from('rot'));
  expect(await readTwice()).toBe('rot');
});

test('a listing of the read register that fails only in the next pass is repeated', async () => {
  const stored = new CountingVault();
  stored.overwrite('evidence/first.reads/1', Buffer.from('{}'));
  const outage = Promise.withResolvers<never>();
  jest.spyOn(stored, 'list').mockReturnValueOnce({ [Symbol.asyncIterator]: () => ({ next: () => outage.promise }) });
  const { vault, runPass } = createListingCache(stored);
  const listRegister = () => Array.fromAsync(vault.list('evidence/first.reads/'));

  // As when the check's time limit ends first.
  const [hanging] = await runPass(async () => [listRegister()]);
  await runPass(async () => {
    outage.reject(new VaultUnavailable('no answer', 'Wait.'));
    await expect(hanging).rejects.toThrow('no answer');
  });

  expect(await runPass(listRegister)).toHaveLength(1);
});

test('whichever listings fail midway, a pass gives the vault’s own answers or the failure', async () => {
  const folder = fc.constantFrom('holds/a/', 'holds/b/', 'holds/c/', 'sets/a/manifests/', 'sets/a/runs/slot/1/');
  const name = fc.integer({ min: 1, max: 4 }).map((n) => `0000000${n}.json`);
  const read = fc.record({
    folder,
    name,
    after: fc.oneof(name, fc.constantFrom('', '00000000.json')),
    expected: fc.constantFrom(1, 2, undefined),
    kind: fc.constantFrom('list', 'stat', 'get'),
  });
  const keys = fc.array(fc.tuple(folder, name), { size: 'medium' });
  const failures = fc.array(fc.option(fc.nat(2)));

  await fc.assert(
    fc.asyncProperty(keys, fc.array(read, { size: 'medium' }), failures, async (stored, reads, failsAfter) => {
      const vault = new CountingVault();
      for (const parts of stored) vault.overwrite(parts.join(''), Buffer.from(parts.join('')));

      const ask = async (from: Vault, { folder, name, after, expected, kind }: (typeof reads)[number]) =>
        kind === 'list'
          ? Array.fromAsync(from.list(folder, after && folder + after, expected))
          : from[kind](folder + name);
      const wanted = await Promise.all(reads.map((each) => ask(vault, each)));

      const remaining = [...failsAfter];
      const failing = forwardVault(vault);
      async function* list(prefix: string, after?: string) {
        const count = remaining.shift() ?? undefined;
        yield* (await Array.fromAsync(vault.list(prefix, after))).slice(0, count);
        if (count !== undefined) throw new VaultUnavailable('no answer', 'Wait.');
      }

      const answers = await readInOnePass({ ...failing, list }, (view) =>
        Promise.allSettled(reads.map((each) => ask(view, each))),
      );
      for (const [index, answer] of answers.entries()) {
        if (answer.status === 'rejected') expect(answer.reason).toBeInstanceOf(VaultUnavailable);
        else expect(answer.value).toEqual(wanted[index]);
      }
    }),
    { numRuns: 50 },
  );
});
