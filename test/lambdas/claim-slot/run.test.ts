import { describe, expect, test } from '@jest/globals';
import type { RunRequest } from '#core/sets/run.ts';
import { toRecordedSchedule } from '#core/time/recorded-schedule.ts';
import { run as claimSlot } from '#lambdas/claim-slot/run.ts';
import { readLatestLease } from '#vault/records/leases.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { buildToyRun } from '../../support/sets/toy-sets.ts';

const SLOT = '2026-11-01T04:00:00Z';
const machine = 'arn:aws:states:eu-central-1:111111111111:execution:ledgerhold-toy-net_Backup';
const ports = (vault: MemoryVault) => ({
  vault,
  clock: { now: () => new Date('2026-11-01T04:00:05Z') },
  isHolderGone: () => false,
});
const asked = (slot: string): RunRequest => ({ ...buildToyRun(SLOT), slot });

describe('a scheduled run', () => {
  test('a scheduled backup started five times at once runs once; the other four report it as running', async () => {
    const vault = new MemoryVault();
    const forms = [SLOT, '2026-11-01T04:00:00.000Z', '2026-11-01T05:00:00+01:00', '2026-11-01T04:00Z', SLOT];
    const claims = await Promise.all(
      forms.map((slot, n) => claimSlot({ run: asked(slot), holder: `${machine}:${n}` }, ports(vault))),
    );
    expect(claims.map(({ outcome }) => outcome).toSorted()).toEqual([...Array(4).fill('running'), 'taken']);
    expect(new Set(claims.map(({ run }) => run.slot))).toEqual(new Set([SLOT]));
    const winner = claims.findIndex(({ outcome }) => outcome === 'taken');
    expect((await readLatestLease(vault, 'toy-1', SLOT))?.value.holder).toBe(`${machine}:${winner}`);
  });

  test.each([
    ['2026-11-01T04:00:41Z', 'taken'],
    ['2026-11-01T04:01:00Z', 'postponed'],
  ])('a daily backup at 04:00 whose scheduled time is %s is %s', async (slot, outcome) => {
    const schedule = toRecordedSchedule({ enabled: true, everySeconds: 86_400, timeZone: 'UTC' });
    const run = { ...asked(slot), schedule, at: '04:00' };
    expect(await claimSlot({ run, holder: `${machine}:1` }, ports(new MemoryVault()))).toMatchObject({ outcome });
  });

  test('a backup does not start if its scheduled time is the unfilled text <aws.scheduler.scheduled-time>', async () => {
    const vault = new MemoryVault();
    const claim = claimSlot({ run: asked('<aws.scheduler.scheduled-time>'), holder: `${machine}:1` }, ports(vault));
    await expect(claim).rejects.toMatchObject({ name: 'NotASlot' });
    expect([...vault.objects.keys()]).toEqual([]);
  });
});
