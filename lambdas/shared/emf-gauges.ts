import { Metrics } from '@aws-lambda-powertools/metrics';
import { type Dimension, GAUGES, NAMESPACE } from '#core/alarms/gauges.ts';
import type { Gauges } from '#core/ports.ts';

/** Writes metrics to the Lambda's log in Embedded Metric Format, so no CloudWatch API call is needed. */
export function createEmfGauges(): Gauges {
  const metrics = new Metrics({ namespace: NAMESPACE });
  // Otherwise each metric gets the function's name as a dimension, and no alarm finds it.
  metrics.clearDefaultDimensions();
  return {
    set: (name, value, of) => {
      const { unit, of: dimensions } = GAUGES[name];
      const values: Readonly<Partial<Record<Dimension, string>>> = of;
      for (const dimension of dimensions) metrics.addDimension(dimension, values[dimension] ?? '');
      metrics.addMetric(name, unit, value);
      metrics.publishStoredMetrics();
    },
  };
}
