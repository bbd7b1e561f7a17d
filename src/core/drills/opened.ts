import * as z from 'zod';
import { ComponentName } from '../names.ts';

/** What a drill has found in the files of one component that are in the vault: a dump, identities or keys. */
export const Opened = z.strictObject({
  /**
   * `unopened`: nothing is wrong with what was read, but the drill may not or cannot look into it. `unknown`: it should be
   * able to, and was not.
   */
  outcome: z.enum(['passed', 'failed', 'unopened', 'unknown']),
  text: z.string().max(1000),
  milliseconds: z.int().min(0),
});
export type Opened = z.infer<typeof Opened>;

/** The same with its component, as the state machine has it: the Lambda's answer, or the error that it ended with. */
export const OpenedComponent = z.object({
  component: ComponentName,
  drillOpen: Opened.optional(),
  failure: z.strictObject({ Error: z.string(), Cause: z.string() }).optional(),
});
export type OpenedComponent = z.infer<typeof OpenedComponent>;
