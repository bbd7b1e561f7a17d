import * as z from 'zod';
import { Fence } from '#core/names.ts';
import { Run, Ticket } from '#core/sets/run.ts';
import { CyclicOrder, UnknownComponent } from '#core/sets/waves.ts';
import { defineStep } from '#core/step.ts';

/** Sorts a run's components into waves in the protocol's order. Rejects unknown names before anything is captured. */
export const planWaves = defineStep({
  name: 'plan-waves',
  env: [],
  input: z.strictObject({ run: Run, fence: Fence }),
  output: z.strictObject({ waves: z.array(z.array(Ticket).min(1)).min(1) }),
  errors: [CyclicOrder, UnknownComponent],
});
