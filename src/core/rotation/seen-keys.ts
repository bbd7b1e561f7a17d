import * as z from 'zod';
import { ComponentName, Instant, NetworkName, NodeName, Slot } from '../names.ts';
import { Fingerprint } from '../sets/manifest.ts';
import { buildKeyNotes } from './node-keys.ts';

/**
 * A signed record of the private keys' fingerprints in a node's RDS databases just before their snapshots were
 * requested. The snapshots contain these keys, but cannot be queried without restoring them.
 */
export const SeenKeys = z.strictObject({
  format: z.literal('ledgerhold/keys-seen/1'),
  network: NetworkName,
  node: NodeName,
  /** The slot of the backup run that took its snapshots right after these keys were read. */
  slot: Slot,
  at: Instant,
  keys: z.record(ComponentName, z.array(z.string())),
  signer: Fingerprint,
});
export type SeenKeys = z.infer<typeof SeenKeys>;

/** Adds the key fingerprints that were recorded before a set's RDS snapshots to its facts. Existing facts win. */
export const addSeenKeysToFacts = (
  facts: Readonly<Record<string, string>>,
  fingerprintsByComponent: Readonly<Record<string, readonly string[]>>,
): Readonly<Record<string, string>> => ({
  ...Object.fromEntries(
    Object.entries(fingerprintsByComponent).flatMap(([component, keys]) =>
      Object.entries(buildKeyNotes({ keys, kmsKeys: [] })).map(([name, text]) => [`${component}.${name}`, text]),
    ),
  ),
  ...facts,
});
