import * as z from 'zod';
import { ChainSettings } from '../../../core/chain/settings.ts';
import { Instant, NodeName } from '../../../core/names.ts';
import type { Json } from '../../shared/json.ts';
import type { ChainSchedule, ChainSchedules } from './schedules.ts';

export const ChainScheduleJson = z.object({
  node: NodeName,
  ...ChainSettings.shape,
  version: z.int().min(0),
  at: Instant.nullable(),
  by: z.string().nullable(),
});

export const ChainSchedulesJson = z.object({ vault: z.string(), nodes: z.array(ChainScheduleJson) });

export const toChainScheduleJson = (schedule: ChainSchedule): Json<typeof ChainScheduleJson> => schedule;

export const toChainSchedulesJson = (schedules: ChainSchedules): Json<typeof ChainSchedulesJson> => schedules;
