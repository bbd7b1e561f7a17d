import { describeMissingProbe, lacksProbe } from '#config/aws/probes.ts';
import { toSkippedFinding } from '#core/checks/results.ts';
import type { Check } from '../check.ts';

/** Says what goes unchecked for RDS databases without a probe. */
export const missingProbeCheck: Check = {
  id: 'no-probe',
  title: 'database contents',
  run: async ({ config, setNodes }) => {
    const names = setNodes.filter(lacksProbe).map(({ name }) => name);
    if (config.aws === undefined || names.length === 0) return [];
    const { message, remedy } = describeMissingProbe(names.join(', '));
    return [{ ...toSkippedFinding('PROBE_MISSING', message, remedy), nodes: names }];
  },
};
