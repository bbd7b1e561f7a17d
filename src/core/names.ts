import * as z from 'zod';

/** Only single hyphens, because these names become parts of RDS names. */
const createNameSchema = (maxLength: number) =>
  z
    .string()
    .max(maxLength)
    .regex(/^[a-z0-9]+(?:-[a-z0-9]+)*$/, { error: 'write lower-case letters, digits and single hyphens' });

/** The network of a config. Lower-case letters, digits and single hyphens, at most 40 characters. */
export const NetworkName = createNameSchema(40).brand('NetworkName');
export type NetworkName = z.infer<typeof NetworkName>;

/** At most 24 characters, because it becomes part of database and snapshot names, which have at most 63. */
export const NodeName = createNameSchema(24).brand('NodeName');
export type NodeName = z.infer<typeof NodeName>;

export const ComponentName = createNameSchema(24).brand('ComponentName');
export type ComponentName = z.infer<typeof ComponentName>;

/** Identifies a run: its scheduled time (ISO 8601, UTC, whole seconds), or a user-supplied id. */
export const Slot = z
  .string()
  .regex(/^[A-Za-z0-9][A-Za-z0-9._:+-]{0,63}$/)
  .brand('Slot');
export type Slot = z.infer<typeof Slot>;

/** The number of the attempt at a slot, from 1. */
export const Fence = z.int().min(1).brand('Fence');
export type Fence = z.infer<typeof Fence>;

/** The highest sequence number of a document, because vault keys have eight digits. */
export const MAX_SEQ = 99_999_999;

/** The number of a manifest among those of its node, from 1. */
export const Seq = z.int().min(1).max(MAX_SEQ).brand('Seq');
export type Seq = z.infer<typeof Seq>;

/** SHA-256 in lower-case hex, 64 characters. */
export const Sha256 = z
  .string()
  .regex(/^[0-9a-f]{64}$/)
  .brand('Sha256');
export type Sha256 = z.infer<typeof Sha256>;

/** A time in UTC, ISO 8601 with milliseconds. Verifying the capture order never relies on it. */
export const Instant = z.iso.datetime().brand('Instant');
export type Instant = z.infer<typeof Instant>;

export const toInstant = (date: Date): Instant => Instant.parse(date.toISOString());

export const formatIsoSeconds = (epochMilliseconds: number): string =>
  new Date(epochMilliseconds).toISOString().replace(/\.\d+Z$/, 'Z');

/** The name of a set on the command line: `<node>/<seq>`. */
export const formatSetId = (node: string, seq: number): string => `${node}/${seq}`;

export const parseSetSeq = (id: string): number => Number(id.split('/')[1]);

/** The prefix of all delivered files in a member's bucket or folder. They form a vault there. */
export const getMemberPrefix = (network: string, member: string): string => `ledgerhold/${network}/${member}/`;

/** The fields that say to which attempt at a slot a document belongs. */
export const attemptFields = { network: NetworkName, node: NodeName, slot: Slot, fence: Fence };

/** Maximum length of a Multi-AZ cluster's name, per RDS's CreateDBCluster docs. Its restore API docs say 63. */
export const MULTI_AZ_CLUSTER_LENGTH = 52;
