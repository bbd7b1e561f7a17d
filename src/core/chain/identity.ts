import * as z from 'zod';
import { Instant, NetworkName, NodeName, Seq, Sha256 } from '../names.ts';
import { MAX_VAULT_DOCUMENT_BYTES } from '../parsing/input-limits.ts';
import { StoredAccess } from '../storage/file-access.ts';

/** A node's public key, as in its enode URL. */
export const NodeId = z.string().regex(/^[0-9a-f]{128}$/, { error: 'write the 128 digits between enode:// and @' });

export const formatNodeId = (id: string): string => `${id.slice(0, 12)}…`;

const recordFields = { network: NetworkName, node: NodeName, version: Seq, storedAt: Instant, signer: Sha256 };

/** The ids of a chain's nodes, by their names in the config. */
export const NodeIds = z.strictObject({
  format: z.literal('ledgerhold/chain-node-ids/1'),
  ...recordFields,
  ids: z.record(z.string(), NodeId),
});
export type NodeIds = z.infer<typeof NodeIds>;

/** `restore.keyFile`, or one entry of `restore.files`. */
export const StoredNodeFile = z.strictObject({
  format: z.literal('ledgerhold/chain-node-file/1'),
  ...recordFields,
  /** The name of the node that it belongs to. */
  owner: z.string(),
  /** As the config has it. */
  path: z.string(),
  /** Only for the key. */
  id: NodeId.optional(),
  /** For another file or folder: the node's id, if its key is in there. */
  hasKeyOf: NodeId.optional(),
  isOwnedByRoot: z.boolean(),
  encoding: z.string(),
  /** `FileContents` as JSON, encrypted, in base64. */
  data: z.string(),
  /** Shows a change of the contents or of the recipients to the machine that stored it. */
  mac: z.string(),
});
export type StoredNodeFile = z.infer<typeof StoredNodeFile>;

/** The owners and modes of a stored file or folder, or of the data directory. 0.13.0 would refuse them in its record. */
export const NodeFileModes = z.strictObject({
  format: z.literal('ledgerhold/chain-node-file-modes/1'),
  ...recordFields,
  ...StoredNodeFile.pick({ owner: true, path: true }).shape,
  access: StoredAccess,
});
export type NodeFileModes = z.infer<typeof NodeFileModes>;

/** The keys that open a chain's stored files with this `mac`. In their own records, 0.12.0 would refuse a further field. */
export const NodeFileAccess = z.strictObject({
  format: z.literal('ledgerhold/chain-node-file-access/1'),
  network: NetworkName,
  node: NodeName,
  mac: z.string(),
  kind: z.enum(['recipient', 'kms']),
  /** Age recipients, or a KMS key as the config names it. */
  keys: z.array(z.string()).readonly(),
  signer: Sha256,
});
export type NodeFileAccess = z.infer<typeof NodeFileAccess>;

/** Base64 by the path within a folder. A single file has the empty path. */
export const FileContents = z.record(
  z.string().refine((path) => !path.split('/').includes('..')),
  z.base64(),
);
export type FileContents = z.infer<typeof FileContents>;

/**
 * The id to record for a node that shows `seen`. A client that misses its key makes a new one, and the next backup must
 * not take that for the right one. So the id changes only to that of a validator.
 * `isValidator` is undefined if the chain does not tell.
 */
export function chooseNodeId(
  recorded: string | undefined,
  seen: string,
  isValidator: (id: string) => boolean | undefined,
): string {
  return recorded === undefined || isValidator(seen) === true ? seen : recorded;
}

/** For one file or folder of a node. Its record has the bytes in base64 twice over. */
export const MAX_NODE_FILE_BYTES = MAX_VAULT_DOCUMENT_BYTES / 4;
