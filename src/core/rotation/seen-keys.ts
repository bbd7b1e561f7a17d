import * as z from 'zod';
import { ComponentName, Instant, NetworkName, NodeName, Slot } from '../names.ts';
import { Fingerprint } from '../sets/manifest.ts';
import { notesOfKeys } from './node-keys.ts';

/**
 * Fingerprints of the private keys that a node's databases in RDS had before their snapshots were requested. A snapshot has
 * all that was written before, but only a restored one can be asked. Signed.
 */
export const SeenKeys = z.strictObject({
  format: z.literal('ledgerhold/keys-seen/1'),
  network: NetworkName,
  node: NodeName,
  /** The slot of the set that was made next. */
  slot: Slot,
  at: Instant,
  keys: z.record(ComponentName, z.array(z.string())),
  signer: Fingerprint,
});
export type SeenKeys = z.infer<typeof SeenKeys>;

/** The facts of a set's manifest, completed by the keys that its snapshots have. */
export const withSeenKeys = (
  facts: Readonly<Record<string, string>>,
  seen: Readonly<Record<string, readonly string[]>>,
): Readonly<Record<string, string>> => ({
  ...Object.fromEntries(
    Object.entries(seen).flatMap(([component, keys]) =>
      Object.entries(notesOfKeys({ keys, kmsKeys: [] })).map(([name, text]) => [`${component}.${name}`, text]),
    ),
  ),
  ...facts,
});
