import { afterEach, expect, jest, test } from '@jest/globals';
import { ComponentName, Fence, NetworkName, NodeName, Slot } from '#core/names.ts';
import { captureDatabase, PG_DUMP } from '#features/backup/capture/database-capture.ts';
import { noEncryption } from '#io/crypto/no-encryption.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';
import { toyProtocol } from '#test/support/sets/toy-sets.ts';

afterEach(() => void jest.restoreAllMocks());

test.each([
  ['a first attempt may add connections', 1, 512e6, undefined, undefined],
  ['a second attempt keeps one connection', 2, 512e6, undefined, 1],
  ['a small container keeps one connection', 1, 256e6, undefined, 1],
  ['`dumpJobs` applies to both', 2, 256e6, 4, 4],
])('%s', async (_, fence, memoryBytes, jobs, expected) => {
  jest.spyOn(process, 'constrainedMemory').mockReturnValue(memoryBytes);
  const dump = jest.fn<typeof PG_DUMP.dump>().mockResolvedValue({ notes: {} } as never);
  const database = { source: { url: 'postgres://127.0.0.1:1/app' }, protocol: toyProtocol, jobs };
  const order = {
    network: NetworkName.parse('toy-net'),
    node: NodeName.parse('toy-1'),
    protocol: 'toy',
    slot: Slot.parse('one'),
    fence: Fence.parse(fence),
    component: ComponentName.parse('app'),
    role: 'app',
    prefix: 'sets/toy-1/runs/one/1/',
  };
  const ports = { vault: new MemoryVault(), encryption: noEncryption, clock: { now: () => new Date(0) }, env: {} };

  await captureDatabase(
    { ...database, registered: undefined, bytesPerSecond: undefined },
    order,
    { ...ports, ledger: {}, dumper: { ...PG_DUMP, dump } },
    { signal: AbortSignal.any([]), progress: () => {} },
  );
  expect(dump.mock.calls.map(([, , options]) => options.jobs)).toEqual([expected]);
});
