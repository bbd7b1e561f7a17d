import { describe, expect, test } from '@jest/globals';
import { ChainRunRequest, FILES_PER_RUN } from '#core/chain/chain.ts';
import type { ChainSettings, ChainTick } from '#core/chain/settings.ts';
import { NetworkName } from '#core/names.ts';
import type { Vault } from '#core/vault.ts';
import { run } from '#lambdas/claim-chain-slot/run.ts';
import { updateChainSettings } from '#vault/chain/settings.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { createHistoryFixture } from '../../support/chain/toy-history.ts';

const OFF: ChainSettings = { enabled: false, timesADay: 4 };
const ON: ChainSettings = { enabled: true, timesADay: 4 };

/** One start by the hourly schedule, or by hand. */
function startIn(vault: Vault, tick: ChainTick, slot: string, reason: 'schedule' | 'manual') {
  const asked = ChainRunRequest.parse({ network: 'acme', node: 'consortium', protocol: 'ethereum', slot, reason });
  return run(
    { run: asked, holder: `start ${slot}` },
    { vault, clock: { now: () => new Date(slot) }, isHolderGone: () => false, tick },
  );
}

function chainFixture(initial: ChainSettings, timeZone = 'UTC') {
  const vault = new MemoryVault();
  const tick: ChainTick = { ...initial, timeZone };
  const start = (slot: string, reason: 'schedule' | 'manual' = 'schedule') => startIn(vault, tick, slot, reason);
  const set = (at: string, change: { readonly enabled?: boolean; readonly timesADay?: 1 | 2 | 3 | 4 }) =>
    updateChainSettings(
      { vault, clock: { now: () => new Date(at) }, network: NetworkName.parse('acme'), by: 'ann' },
      'consortium',
      initial,
      change,
    );
  /** The slots that the hours of a UTC day begin. */
  const day = async (date: string) => {
    const slots: string[] = [];
    for (let hour = 0; hour < 24; hour++) {
      const { outcome, run: claimed } = await start(`${date}T${String(hour).padStart(2, '0')}:00:00Z`);
      if (outcome === 'taken') slots.push(claimed.slot.slice(11, 16));
    }
    return slots;
  };
  return { vault, start, set, day };
}

describe('a chain that is started every hour', () => {
  test.each([
    [1, ['00:00']],
    [2, ['00:00', '12:00']],
    [3, ['00:00', '08:00', '16:00']],
    [4, ['00:00', '06:00', '12:00', '18:00']],
  ] as const)('a chain configured for %i backups a day is backed up at those hours only', async (timesADay, slots) => {
    expect(await chainFixture({ enabled: true, timesADay }).day('2026-11-24')).toEqual(slots);
  });

  test('enabling a chain’s backups starts none until the next scheduled time', async () => {
    const { vault, start, set, day } = chainFixture(OFF);
    expect(await start('2026-11-24T06:00:00Z')).toMatchObject({ outcome: 'not-due', seq: 0 });
    expect(vault.objects.size).toBe(0);
    await set('2026-11-24T06:30:00Z', { enabled: true });
    expect(await start('2026-11-24T07:00:00Z')).toMatchObject({ outcome: 'not-due' });
    expect(await start('2026-11-24T12:00:00Z')).toMatchObject({
      outcome: 'taken',
      run: { slot: '2026-11-24T12:00:00Z' },
    });
    await set('2026-11-24T12:30:00Z', { timesADay: 2 });
    expect(await day('2026-11-25')).toEqual(['00:00', '12:00']);
    await set('2026-11-26T00:00:00Z', { enabled: false });
    expect(await day('2026-11-26')).toEqual([]);
  });

  test('a chain backup that hits its limit of files per run continues at the next hourly run', async () => {
    const it = await createHistoryFixture(FILES_PER_RUN + 3, { blocksPerFile: 1 });
    await it.run('2026-11-24T06:00:00Z');
    const start = (slot: string) => startIn(it.vault, { ...ON, timeZone: 'UTC' }, slot, 'schedule');
    expect(await start('2026-11-24T07:00:00Z')).toMatchObject({
      outcome: 'taken',
      run: { slot: '2026-11-24T07:00:00Z' },
    });
    expect(await start('2026-11-24T07:10:00Z')).toMatchObject({ outcome: 'not-due' });
    expect(await startIn(it.vault, { ...OFF, timeZone: 'UTC' }, '2026-11-24T09:00:00Z', 'schedule')).toMatchObject({
      outcome: 'not-due',
    });
    // The rest of the blocks is sealed: the next hour is as any other.
    await it.run('rest');
    expect(await start('2026-11-24T10:00:00Z')).toMatchObject({ outcome: 'not-due' });
  });

  test('a manual chain backup ignores the schedule settings', async () => {
    const { start } = chainFixture(OFF);
    expect(await start('2026-11-24T07:00:00Z', 'manual')).toMatchObject({ outcome: 'taken' });
  });

  test('a chain’s backup schedule follows its time zone, even across a DST change', async () => {
    expect(await chainFixture(ON, 'Europe/Zurich').day('2026-11-24')).toEqual(['05:00', '11:00', '17:00', '23:00']);
    // Midnight is at 22:00 UTC of the day before; the clocks go back at 01:00 UTC, and six hours stay six hours.
    expect(await chainFixture(ON, 'Europe/Zurich').day('2026-10-25')).toEqual(['04:00', '10:00', '16:00', '23:00']);
  });

  test('a chain is not backed up if its stored backup settings are damaged', async () => {
    const { vault, set, start } = chainFixture(ON);
    await set('2026-11-24T06:30:00Z', { timesADay: 1 });
    vault.objects.set('settings/consortium/00000001.json', Buffer.from('{}'));
    await expect(start('2026-11-25T00:00:00Z')).rejects.toMatchObject({ name: 'NotADocument' });
  });
});
