import * as z from 'zod';
import { Instant, NetworkName, NodeName, Seq, Sha256 } from '../names.ts';
import { isOlderVersion } from '../parsing/versions.ts';
import { Artifact } from '../sets/receipts.ts';
import { BlockRef } from './chain.ts';

/** Describes the data directory that a restore test has built: `states/<node>/<block>_<id>.json`. */
export const StoredState = z.strictObject({
  format: z.literal('ledgerhold/chain-state/1'),
  network: NetworkName,
  node: NodeName,
  /** The manifest that was tested. */
  seq: Seq,
  storedAt: Instant,
  head: BlockRef.extend({ stateRoot: z.string() }),
  /** The test had more blocks to import. */
  isPartial: z.boolean(),
  /** The client, and the options that decide the form of its database. */
  database: z.string(),
  clientVersion: z.string().optional(),
  /** A private transaction was executed without its payload. */
  lacksPrivateState: z.boolean(),
  archive: Artifact,
  /** What a recovery from this state takes without any further block. */
  startMilliseconds: z.int().min(0),
  /** What all blocks up to `head` took to import, in this test and those that it went on from. */
  importMilliseconds: z.int().min(0),
  signer: Sha256,
});
export type StoredState = z.infer<typeof StoredState>;

/** The newest state, and one to fall back on. */
export const STATES_KEPT = 2;

export const isStateEncrypted = ({ archive }: StoredState): boolean => archive.encodings.at(-1) !== 'zstd';

/** With the unpacking of a large state, a recovery then stays within the hour after which `status` warns. */
export const DEFAULT_IMPORT_BUDGET_SECONDS = 30 * 60;

export interface StateNeeds {
  readonly database: string;
  readonly lastBlock: number;
  readonly needsPrivateState: boolean;
  /** Of the installed client, if that is known. */
  readonly version?: string | undefined;
}

/** Why a restore cannot start from this state, as far as its document tells. */
export function explainStateUnfit(state: StoredState, needs: StateNeeds): string | undefined {
  if (state.database !== needs.database) return `it is a database of ${state.database}, not of ${needs.database}`;
  if (state.head.number > needs.lastBlock) return `the backup ends at block ${needs.lastBlock}`;
  // Clients upgrade an older database, but promise nothing about a newer one.
  if (isOlderVersion(needs.version, state.clientVersion))
    return `version ${state.clientVersion} has made it, and ${needs.version} is installed`;
  return state.lacksPrivateState && needs.needsPrivateState ? 'it was built without private state' : undefined;
}
