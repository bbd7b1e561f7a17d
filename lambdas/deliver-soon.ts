import type { Executions } from '../src/core/executions.ts';
import type { Journal } from '../src/core/ports.ts';

export interface DeliverSoonPorts {
  /** Starts deliveries. Absent if there are no members or something else starts them. */
  readonly deliveries?: Pick<Executions, 'start'>;
  readonly journal?: Journal;
}

/** Starts a delivery now. If that fails, the next hourly delivery brings the files. */
export async function deliverSoon(
  { deliveries, journal }: DeliverSoonPorts,
  name: string,
  about: Readonly<Record<string, string>>,
): Promise<void> {
  try {
    await deliveries?.start(name, {});
  } catch (error) {
    journal?.failure('deliveries not started', about, error);
  }
}
