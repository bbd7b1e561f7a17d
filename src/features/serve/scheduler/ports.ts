import type { Clock } from '#core/ports.ts';
import type { MonitorPorts } from '../alarms/monitor.ts';
import type { MembersJob } from '../jobs/delivery.ts';
import type { DeliveryWatch } from '../jobs/delivery-watch.ts';
import type { RetiredNodeCare } from '../jobs/retired.ts';
import type { SlotPorts } from '../slots/slot-work.ts';

/** The ports that `serve` needs. */
export interface ServePorts extends SlotPorts, MonitorPorts {
  readonly clock: Clock;
  /** Delivers to the members. May be called again while it runs. Rejects only when `signal` aborts. */
  readonly deliver?: MembersJob;
  readonly deliveryWatch?: DeliveryWatch | undefined;
  /** Tests and reads back what is due of a node. Resolves to true if it has learned anything. Rejects like `deliver`. */
  readonly gatherEvidence?: (node: string, signal: AbortSignal) => Promise<boolean>;
  readonly retired?: RetiredNodeCare;
  /** Audits the vaults if that is due. Resolves to true if it has. Rejects like `deliver`. */
  readonly audit?: (signal: AbortSignal) => Promise<boolean>;
  /** Makes the weekly dry runs that are due. Resolves to true if there was one. Rejects like `deliver`. */
  readonly dryRuns?: ((signal: AbortSignal) => Promise<boolean>) | undefined;
  /** Seconds between the checks, which also follow each run. Default: 5 minutes. */
  readonly checkSeconds?: number;
  /** Seconds between extra pings while all is well. Without it, pings only follow successful runs. */
  readonly pingSeconds?: number;
}
