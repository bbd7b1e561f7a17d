import * as z from 'zod';

/** Why a sequencer would not deliver blocks at once, if it started from its rows and its orderer's as they are now. */
export const OrdererProblem = z.strictObject({
  /** `<node>/<component>`. */
  sequencer: z.string(),
  /** `cannot-start`: it never delivers a block. `gap`: it drops requests for a while. */
  kind: z.enum(['cannot-start', 'gap', 'not-checked']),
  missingBlocks: z.int().optional(),
  text: z.string(),
});
export type OrdererProblem = z.infer<typeof OrdererProblem>;

export const selectHangs = (problems: readonly OrdererProblem[] = []): OrdererProblem[] =>
  problems.filter(({ kind }) => kind === 'cannot-start');

/** With `--done` and this id, a person overrules the prediction that a sequencer of the node cannot start. */
export const getOrderingConditionId = (node: string): string => `orders-${node}`;
