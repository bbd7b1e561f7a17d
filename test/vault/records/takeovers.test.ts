import { expect, test } from '@jest/globals';
import { Instant, NodeName, Seq } from '#core/names.ts';
import { findOtherHeir, recordTakeover } from '#vault/records/takeovers.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';

const atHour = (hour: number): Instant => Instant.parse(new Date(Date.UTC(2026, 10, 1, hour)).toISOString());

test('a second restore to one place does not hide another place that has the keys', async () => {
  const vault = new MemoryVault();
  const node = NodeName.parse('master');
  for (const [hour, to] of [
    [2, 'a:/data'],
    [3, 'b:/data'],
  ] as const)
    await recordTakeover(vault, { node, seq: Seq.parse(1), at: atHour(hour), to, seen: [] });
  expect(await findOtherHeir(vault, node, atHour(1), 'b:/data')).toBe('a:/data');
  expect(await findOtherHeir(vault, node, atHour(1), 'c:/data')).toBe('b:/data');
  expect(await findOtherHeir(vault, node, atHour(3), 'b:/data')).toBeUndefined();
});
