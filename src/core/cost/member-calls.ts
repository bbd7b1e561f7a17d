import { MOST_IN_A_RECEIPT } from '../members/delivery.ts';

/** Files and documents that a member gets. Sizes in bytes. */
export interface Shipment {
  readonly manifests: number;
  /** One for each file, also if the member does not want the files themselves. */
  readonly records: number;
  readonly files: number;
  /** Files, their records, agreements, manifests and signatures. */
  readonly objects: number;
  readonly bytes: number;
}

/** Assumptions. */
export const ASSUMED_OF_MEMBERS = {
  /** Copies within S3, 32 at a time. */
  objectsPerSecond: 50,
  /** Fixed time of a turn. */
  turnSeconds: 5,
} as const;

/** Requests to the vault. LIST counts as a write, because it has the price of PUT. */
export interface Requests {
  readonly reads: number;
  readonly writes: number;
}

/** Requests of the hourly look at all members. A test counts them. */
export const LOOK_REQUESTS: Requests = { reads: 8, writes: 7 };

/**
 * Seconds in which a turn may begin new objects. A call has 14 minutes, and S3 may need some of them for the last objects.
 */
export const TURN_SECONDS = 9 * 60;

export const turnsOf = ({ objects }: Shipment): number =>
  Math.max(1, Math.ceil(objects / ASSUMED_OF_MEMBERS.objectsPerSecond / TURN_SECONDS));

export const secondsOf = ({ objects }: Shipment): number =>
  objects / ASSUMED_OF_MEMBERS.objectsPerSecond + ASSUMED_OF_MEMBERS.turnSeconds;

/** A receipt is written when it is half full, and at the end of a turn. */
export const receiptsOf = ({ objects }: Shipment): number => Math.ceil(objects / (MOST_IN_A_RECEIPT / 2));

/** States of an execution: three, and two for each further turn. A test compares them with the definition. */
export const transitionsOf = (shipment: Shipment): number => 3 + 2 * (turnsOf(shipment) - 1);

/** Requests for one shipment to a member that already has files. A test counts them. */
export function requestsFor(shipment: Shipment): Requests {
  const turns = turnsOf(shipment);
  return {
    // A manifest is read with its agreement and signature, and a file's size before it is copied.
    reads: 14 * turns + 3 * shipment.manifests + shipment.records + shipment.files,
    // With each receipt go its signature and the check for the public key.
    writes: 13 * turns + 3 * receiptsOf(shipment),
  };
}
