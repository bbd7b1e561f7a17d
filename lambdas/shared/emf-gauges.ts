import { Metrics } from '@aws-lambda-powertools/metrics';
import { type Dimension, GAUGES, getMachineNamespace, NAMESPACE } from '#core/alarms/gauges.ts';
import type { Gauges } from '#core/ports.ts';
import { memoize } from '#io/async/memoize.ts';

/** Writes metrics to the Lambda's log in Embedded Metric Format, so no CloudWatch API call is needed. */
export function createEmfGauges(): Gauges {
  const open = memoize((namespace: string) => {
    const metrics = new Metrics({ namespace });
    // Otherwise each metric gets the function's name as a dimension, and no alarm finds it.
    metrics.clearDefaultDimensions();
    return metrics;
  });

  return {
    set: (name, value, of) => {
      const { unit, of: dimensions } = GAUGES[name];
      const values: Readonly<Partial<Record<Dimension, string>>> = of;
      const { network = '', node = '' } = values;
      const metrics = open(name === 'MachineChecks' ? getMachineNamespace(network, node) : NAMESPACE);
      for (const dimension of dimensions) metrics.addDimension(dimension, values[dimension] ?? '');
      metrics.addMetric(name, unit, value);
      metrics.publishStoredMetrics();
    },
  };
}
