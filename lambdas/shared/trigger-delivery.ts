import type { Executions } from '#core/aws/executions.ts';
import type { Journal } from '#core/ports.ts';

export interface TriggerDeliveryPorts {
  /** Starts deliveries. Absent if there are no members or something else starts them. */
  readonly deliveries?: Pick<Executions, 'start'>;
  readonly journal?: Journal;
}

/** Starts a delivery immediately. A failure is only logged, because the next hourly delivery sends the files. */
export async function tryStartDeliveryExecution(
  { deliveries, journal }: TriggerDeliveryPorts,
  executionName: string,
  logFields: Readonly<Record<string, string>>,
): Promise<void> {
  try {
    await deliveries?.start(executionName, {});
  } catch (error) {
    journal?.failure('deliveries not started', logFields, error);
  }
}
