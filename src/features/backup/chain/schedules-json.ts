import * as z from 'zod';
import { ChainSettings } from '#core/chain/settings.ts';
import { Instant, NodeName } from '#core/names.ts';
import type { Json } from '../../shared/json.ts';

/** A chain's current backup schedule. While it comes from the config, `version` is 0, and `at` and `by` are null. */
export const ChainScheduleJson = z.object({
  node: NodeName,
  ...ChainSettings.shape,
  version: z.int().min(0),
  /** When the schedule was last changed, and by whom. */
  at: Instant.nullable(),
  by: z.string().nullable(),
});
export type ChainSchedule = Json<typeof ChainScheduleJson>;

/** `vault` is its URL. */
export const ChainSchedulesJson = z.object({ vault: z.string(), nodes: z.array(ChainScheduleJson) });
export type ChainSchedules = Json<typeof ChainSchedulesJson>;
