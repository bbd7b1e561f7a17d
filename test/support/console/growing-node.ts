import { ComponentName, NodeName, toInstant } from '#core/names.ts';
import { toRecordedSchedule } from '#core/time/recorded-schedule.ts';
import { toSlot } from '#core/time/schedule.ts';
import { getProtocol } from '#protocols/registry.ts';
import { type Life, listTimesUpTo } from '../growth/long-histories.ts';
import { buildReading, buildToyRun, createToySteps } from '../sets/toy-sets.ts';

const EVERY_HOURS = 4;

/** Backs up a node every 4 hours, up to `last`. Each backup takes its number of `minutes`, and has as many GB. */
export async function writeGrowingBackups(
  { vault, keys, node }: Life,
  last: Date,
  minutes: readonly number[],
): Promise<void> {
  const components = [{ component: ComponentName.parse('participant'), role: 'participant' }];
  const schedule = toRecordedSchedule({ enabled: true, everySeconds: EVERY_HOURS * 3600, timeZone: 'UTC' });

  for (const [index, time] of listTimesUpTo(last, minutes.length, EVERY_HOURS).entries()) {
    const taken = minutes[index] ?? 0;
    const run = buildToyRun(toSlot(time), { node: NodeName.parse(node), protocol: 'canton', components, schedule });
    const readings = { participant: buildReading('participant', 'ledger-end', time.getTime()) };
    const steps = createToySteps({ vault, keys, protocol: getProtocol('canton'), now: () => time }, run, readings);

    const captures = { ...steps.ports.captures };
    steps.ports.captures.finish = async (handle) => ({
      ...(await captures.finish(handle)),
      startedAt: toInstant(new Date(time.getTime() - taken * 60_000)),
      notes: { bytesStored: String(taken * 1e9) },
    });

    await steps.claim();
    await steps.capture();
    await steps.seal();
  }
}
