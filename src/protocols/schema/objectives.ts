import * as z from 'zod';
import { Seconds } from './values.ts';

/** A company's own targets, for the network or a node. They change no alarm. */
export const Objectives = z
  .strictObject({
    dataLoss: Seconds.describe('The most data that a recovery may lose, such as 6 hours'),
    recoveryTime: Seconds.describe('The longest that a recovery may take, such as 2 hours'),
  })
  .partial()
  .refine((objectives) => Object.keys(objectives).length > 0, { error: 'give dataLoss, recoveryTime or both' });
