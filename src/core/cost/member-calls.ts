import { MAX_OBJECTS_PER_RECEIPT } from '../members/delivery.ts';

/** Files and documents that a member gets. Sizes in bytes. */
export interface DeliveryVolume {
  readonly manifests: number;
  /** Number of chain records: one describes each chain file, and is delivered even if the member declines the files. */
  readonly records: number;
  readonly files: number;
  /** Files, their records, agreements, manifests and signatures. */
  readonly objects: number;
  readonly bytes: number;
}

/** Assumptions of the delivery cost estimate. */
export const DELIVERY_ASSUMPTIONS = {
  /** Assumed throughput of S3-to-S3 copies, with 32 running concurrently. */
  objectsPerSecond: 50,
  /** Fixed overhead of one delivery turn (one Lambda invocation). */
  turnSeconds: 5,
} as const;

/** Requests to the vault. LIST counts as a write, because it has the price of PUT. */
export interface Requests {
  readonly reads: number;
  readonly writes: number;
}

/** Vault requests of the hourly poll of all members. A test checks these numbers. */
export const POLL_REQUESTS: Requests = { reads: 8, writes: 7 };

/**
 * How long a delivery turn may start new objects. An invocation has 14 minutes; the rest is for copies in progress.
 */
export const TURN_SECONDS = 9 * 60;

export const countDeliveryInvocations = ({ objects }: DeliveryVolume): number =>
  Math.max(1, Math.ceil(objects / DELIVERY_ASSUMPTIONS.objectsPerSecond / TURN_SECONDS));

export const estimateDeliverySeconds = ({ objects }: DeliveryVolume): number =>
  objects / DELIVERY_ASSUMPTIONS.objectsPerSecond + DELIVERY_ASSUMPTIONS.turnSeconds;

/** Estimates the receipts of a delivery. One is written per half of `MAX_OBJECTS_PER_RECEIPT`, and one for the rest. */
export const countDeliveryReceipts = ({ objects }: DeliveryVolume): number =>
  Math.ceil(objects / (MAX_OBJECTS_PER_RECEIPT / 2));

/** Counts Step Functions transitions: three, plus two per further Lambda invocation. A test checks these numbers. */
export const countDeliveryTransitions = (volume: DeliveryVolume): number =>
  3 + 2 * (countDeliveryInvocations(volume) - 1);

/** Requests for one shipment to a member that already has files. A test counts them. */
export function countDeliveryVaultRequests(volume: DeliveryVolume): Requests {
  const turns = countDeliveryInvocations(volume);
  return {
    // A manifest is read with its agreement and signature, and a file's size before it is copied.
    reads: 14 * turns + 3 * volume.manifests + volume.records + volume.files,
    // Each receipt takes three requests: the receipt, its signature and the check for the public key.
    writes: 13 * turns + 3 * countDeliveryReceipts(volume),
  };
}
