import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Recovery } from '#features/restore/contracts/recovery.ts';

/** What `listStepLines` gave for the recoveries of 0.13.0, by the name of the world. */
export const RELEASED_STEPS: Readonly<Record<string, string[]>> = JSON.parse(
  readFileSync(join(import.meta.dirname, '../../fixtures/restore/release-0.13.0.json'), 'utf8'),
);

const joinIds = (conditions: readonly { readonly id: string }[] = []): string =>
  conditions.map(({ id }) => id).join(' ');

/** A line for the first conditions, and one for each step: its id, who does it, and its conditions. */
export function listStepLines({ preconditions, steps }: Pick<Recovery, 'preconditions' | 'steps'>): string[] {
  const lines = steps.map(({ id, action, requires }) => {
    const by = typeof action === 'string' ? action : 'run';
    return `${id} (${by}): ${joinIds(requires)}`.trim();
  });
  return [`first: ${joinIds(preconditions)}`.trim(), ...lines];
}
