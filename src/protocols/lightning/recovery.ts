import type { Reading } from '../../core/sets/positions.ts';
import type { BetterRoute } from '../protocol.ts';

/** `Artifact.content` of the stored `emergency.recover`. */
export const RECOVERY_CONTENT = 'lightning-emergency-recover';

/** lightningd encrypts the file, which adds a 24-byte header and 17 bytes of overhead. */
const MIN_BYTES = 24 + 17;

/** Checks only the file's size, because decrypting it needs the node's secret. */
export const buildRecoveryReadingFromFileSize = (bytes: Uint8Array): Reading =>
  bytes.length < MIN_BYTES
    ? { status: 'unknown', reason: `it has ${bytes.length} bytes, which is too few` }
    : { status: 'known', role: 'emergency-recover', identity: null, counters: [] };

export const REPLICA_ROUTE: BetterRoute = {
  why: 'The replica keeps the channels open, and a backup can only close them. If the old disk can be read, move the node instead.',
  steps: [
    {
      text: 'Make sure that the old node never starts again. On the new machine, give the node’s name at the replica, and the replica’s address and pin. This prints the new pin.',
      command: 'ledgerhold lightning setup --node NAME --replica HOST:PORT=PIN',
    },
    {
      text: 'Restart the replica with its usual options and the new pin. One that ran with --vault can start on any machine.',
      command: 'ledgerhold lightning replica --node NAME=NEW_PIN',
    },
    {
      text: 'Restore on the new machine, with --spool if the node had one, and follow the steps that this prints.',
      command: 'ledgerhold lightning restore',
    },
  ],
  otherwise: 'Close the channels from a backup only if that answers CLOSE_ONLY, or if there is no replica.',
};

/**
 * With a new database, lightningd starts near the tip of the chain. A negative `rescan` is an absolute height. This step
 * comes after `emergencyrecover`, so that the node knows its channels when it reads the blocks.
 */
export const RESCAN_STEP =
  'Stop lightningd, and start it once with `--rescan=-HEIGHT` (note the minus), where HEIGHT is a block from before the node got its first funds. Without this, it does not see the coins of its on-chain wallet. bitcoind must have those blocks.';
