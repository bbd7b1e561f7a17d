import * as z from 'zod';
import { Comparison, Reading } from '#core/sets/positions.ts';
import { FindingJson } from '#core/verify/verify-report.ts';
import type { Json } from '../shared/json.ts';
import type { DumpsResult } from './check-dumps.ts';

const [KnownReading] = Reading.options;

export const DumpsJson = z.object({
  dumps: z.array(KnownReading.omit({ status: true }).extend({ dump: z.string() })),
  comparisons: z.array(Comparison),
  findings: z.array(FindingJson.extend({ remedy: z.string() })),
});

export const toDumpsJson = ({ nodes, comparisons, findings }: DumpsResult): Json<typeof DumpsJson> => ({
  dumps: nodes.map(({ about, reading: { status: _, ...reading } }) => ({ dump: about, ...reading })),
  comparisons,
  findings,
});
