import * as z from 'zod';

/** Sums over all receipts of a member since its destination was registered. */
export const DeliveryTotals = z.strictObject({
  objects: z.int().min(0),
  /** How many of the delivered objects are chain files. */
  files: z.int().min(0),
  bytes: z.int().min(0),
  /** Count of objects that already existed at the destination, and that we may not read to confirm their contents. */
  unproven: z.int().min(0),
});
export type DeliveryTotals = z.infer<typeof DeliveryTotals>;
