import { mkdtemp, readdir, readFile, rm, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { CaptureFailed } from '#core/sets/receipts.ts';
import { type HaltPorts, restartAbandonedServices, withServiceStopped } from '#features/backup/capture/halts.ts';
import type { ServicePorts, StoppableService } from '#protocols/contracts/fetched.ts';
import { describeOnLinux } from '#test/support/platform.ts';

const of = { node: 'replica', component: 'state' } as Parameters<typeof withServiceStopped>[0];
const failure = new CaptureFailed('it does not', 'Help it.');
const { signal } = new AbortController();

let folder = '';
let ports: HaltPorts;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'ledgerhold-halts-'));
  ports = { folder, clock: { now: () => new Date('2026-11-21T08:00:00Z') }, service: {} as ServicePorts };
});
afterEach(() => rm(folder, { recursive: true }));

/** A service that says what was done to it. */
function service(
  fails: Partial<Record<'stop' | 'start', boolean>> = {},
): StoppableService & { readonly done: string[] } {
  const done: string[] = [];
  const doing = (what: 'stop' | 'start') => async () => {
    done.push(`${what}, notes: ${(await readdir(folder)).length}`);
    if (fails[what] === true) throw failure;
  };
  return { done, stop: doing('stop'), start: doing('start') };
}

const STOPPED_AND_STARTED = ['stop, notes: 1', 'start, notes: 1'];

/** What a killed process leaves. */
async function leaveNote(holder: string | null): Promise<void> {
  const note = { format: 'ledgerhold/halt/1', ...of, at: '2026-11-21T07:00:00.000Z', holder };
  await writeFile(join(folder, 'replica-state.json'), JSON.stringify(note));
}

describe('a service that is stopped for a backup', () => {
  test('a service stopped for a backup is restarted afterwards', async () => {
    const each = service();
    expect(await withServiceStopped(of, each, ports, signal, async () => 'done')).toMatchObject({ value: 'done' });
    expect([each.done, await readdir(folder)]).toEqual([STOPPED_AND_STARTED, []]);
  });

  test('a stopped service is restarted if stopping fails, the backup fails, or the run is interrupted', async () => {
    const abort = new AbortController();
    const interrupted = async () => {
      abort.abort(failure);
      abort.signal.throwIfAborted();
    };
    for (const [fails, work] of [
      [{ stop: true }, async () => {}],
      [{}, async () => Promise.reject(failure)],
      [{}, interrupted],
    ] as const) {
      const each = service(fails);
      await expect(withServiceStopped(of, each, ports, abort.signal, work)).rejects.toBe(failure);
      expect([each.done, await readdir(folder)]).toEqual([STOPPED_AND_STARTED, []]);
    }
  });

  test('a backup is refused if a concurrent backup has already stopped the same service', async () => {
    const first = service();
    const second = service();
    const both = withServiceStopped(of, first, ports, signal, () =>
      withServiceStopped(of, second, ports, signal, async () => {}),
    );
    await expect(both).rejects.toMatchObject({ name: 'HaltedElsewhere' });
    expect([first.done, second.done]).toEqual([STOPPED_AND_STARTED, []]);
    expect(await restartAbandonedServices(ports, () => first)).toEqual([]);
  });

  test('if a service fails to restart after a backup, the restart is retried later', async () => {
    const down = {
      name: 'LeftStopped',
      message: 'replica DOES NOT RUN: a backup stopped it at 2026-11-21T08:00:00.000Z, and it does not start again',
    };
    const why = { ...down, message: `${down.message}: it does not` };
    await expect(withServiceStopped(of, service({ start: true }), ports, signal, async () => {})).rejects.toMatchObject(
      {
        message: `${why.message}; this run stores no backup`,
      },
    );
    const next = service();
    await expect(withServiceStopped(of, next, ports, signal, async () => {})).rejects.toMatchObject(down);
    expect(next.done).toEqual([]);
    expect(JSON.parse(await readFile(join(folder, 'replica-state.json'), 'utf8'))).toMatchObject({ holder: null });
    expect(await restartAbandonedServices(ports, () => service({ start: true }))).toMatchObject([
      { node: 'replica', error: why },
    ]);
    const each = service();
    const begun: string[] = [];
    expect(
      await restartAbandonedServices(
        ports,
        () => each,
        ({ node }) => begun.push(node),
      ),
    ).toMatchObject([{ node: 'replica' }]);
    expect(begun).toEqual(['replica']);
    expect([each.done, await readdir(folder)]).toEqual([['start, notes: 1'], []]);
    const full = () => Promise.reject(new Error('the disk is full'));
    await expect(withServiceStopped(of, service({ start: true }), ports, signal, full)).rejects.toMatchObject({
      message: `${why.message}; before that: the disk is full`,
    });
    await restartAbandonedServices(ports, () => service());
  });
});

describeOnLinux('a service that a killed process has left stopped', () => {
  const here = async (pid: string, boot?: string) => {
    const [host, thisBoot, namespace] = (await import('#local/holder.ts')).createLeaseHolderId().split('/');
    return [host, boot ?? thisBoot, namespace, pid, '1', 'nonce'].join('/');
  };

  test.each([
    ['without a reboot', undefined],
    ['even after a reboot', 'another-boot'],
  ])('a service that a killed backup left stopped is restarted, %s', async (_when, boot) => {
    await leaveNote(await here('999999999', boot));
    expect(await restartAbandonedServices(ports, () => service())).toMatchObject([{ at: '2026-11-21T07:00:00.000Z' }]);
    expect(await readdir(folder)).toEqual([]);
  });

  test('a service that another pod stopped for a backup is restarted after that pod is silent for a minute', async () => {
    await leaveNote('elsewhere/boot/pid:[1]/1/1/nonce');
    expect(await restartAbandonedServices(ports, () => service())).toEqual([]);
    const touched = new Date(Date.now() - 61_000);
    await utimes(join(folder, 'replica-state.json'), touched, touched);
    expect(await restartAbandonedServices(ports, () => service())).toMatchObject([{ node: 'replica' }]);
  });

  test('a service that a killed backup left stopped is reported as an error if it is no longer in the config', async () => {
    await leaveNote(null);
    expect(await restartAbandonedServices(ports, () => undefined)).toMatchObject([
      { error: { name: 'HaltForgotten' } },
    ]);
    expect(await readdir(folder)).toHaveLength(1);
  });
});
