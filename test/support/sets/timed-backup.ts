import { ComponentName, Instant, NodeName } from '#core/names.ts';
import type { CaptureOrder } from '#core/ports.ts';
import type { Reading } from '#core/sets/positions.ts';
import { run as failRun } from '#lambdas/fail-run/run.ts';
import { canton } from '#protocols/canton/canton.ts';
import { buildToyRun, createToyCaptures, createToySteps, type ToyFixture } from './toy-sets.ts';

export interface TimedBackup {
  /** When each capture reads its position, in milliseconds since 1970. */
  readonly at: number;
  /** By component, which is also the role. */
  readonly readings: Readonly<Record<string, Reading>>;
  readonly notes?: Readonly<Record<string, Record<string, string>>>;
  readonly host?: string;
  /** The run fails at the participant, whose database is empty. */
  readonly findsEmptyDatabase?: boolean;
}

/** One run of the Canton node `bank`. Its dumps end after ten minutes, and it is sealed after an hour. */
export async function runTimedBackup(fixture: ToyFixture, backup: TimedBackup): Promise<void> {
  const { at, readings, notes = {}, host = 'db' } = backup;
  let time = at;
  const now = () => new Date(time);
  const components = Object.keys(readings).map((role) => ({ component: ComponentName.parse(role), role }));
  const slot = now().toISOString().replace(/\.\d+/, '');
  const run = buildToyRun(slot, { node: NodeName.parse('bank'), protocol: 'canton', components });
  const steps = createToySteps({ ...fixture, protocol: canton, now }, run, readings);
  const toys = createToyCaptures(fixture.vault, readings, now);

  Object.assign(steps.ports.captures, {
    source: ({ component }: CaptureOrder) => ({ kind: 'postgres', at: `postgres://${host}:5432/${component}` }),
    finish: async (handle: string) => {
      const { component, prefix } = JSON.parse(handle) as CaptureOrder;
      if (backup.findsEmptyDatabase === true && component === 'participant') throw new RangeError('empty');

      const captured = await toys.finish(handle);
      const key = `${prefix}${component}.dump`;
      const artifacts = captured.artifacts.map((each) => ({ ...each, key }));
      await fixture.vault.putOnce(key, Buffer.from(`state of ${component} at ${slot}`));
      const endedAt = Instant.parse(new Date(at + 600_000).toISOString());
      return { ...captured, artifacts, endedAt, notes: notes[component] ?? {} };
    },
  });

  await steps.claim();
  try {
    await steps.capture();
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    await failRun({ run, fence: 1, failure: { Error: 'WrongDatabase', Cause: 'it is empty' } } as never, steps.ports);
    return;
  }
  time += 3_600_000;
  await steps.seal();
}
