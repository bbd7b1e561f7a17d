import * as z from 'zod';
import type { Digest } from '../canonical.ts';
import { ComponentName, NodeName } from '../names.ts';
import type { CantonInventory } from '../rotation/inventory.ts';
import { KeyChange } from '../rotation/key-log.ts';
import type { NodeKeys } from '../rotation/node-keys.ts';
import { Commitments } from '../sets/commitments.ts';
import type { Facts } from '../sets/facts.ts';
import { defineCaptureFailure } from '../sets/receipts.ts';
import { RdsIdentifier, SnapshotKind } from '../snapshots/snapshots.ts';
import { getNamePrefix } from './deployed-names.ts';

const names = z.array(z.string());
const schema = z.string();

const FactAnswer = z.discriminatedUnion('status', [
  z.object({ schema, status: z.literal('rows'), rows: z.array(z.record(z.string(), z.string().nullable())) }),
  z.object({ schema, status: z.literal('no-such-column'), column: z.string() }),
  z.object({ schema, status: z.literal('too-many-rows') }),
]);

/** A database on a component's server. The optional fields are absent if its contents were not read. */
const ServerDatabase = z.object({
  name: z.string(),
  /** The component's own database is listed even if the server lacks it. */
  isOwn: z.boolean(),
  /** An installation creates a database with this name. */
  isDefault: z.boolean(),
  isEmpty: z.boolean().optional(),
  /** Of a Canton node. */
  identity: z.string().optional(),
  /** The participants of an app. */
  readsFrom: names.optional(),
});
export type ServerDatabase = z.infer<typeof ServerDatabase>;

const UserParty = z.object({ user: z.string(), party: z.string() });
export type UserParty = z.infer<typeof UserParty>;

const Offset = z.string().regex(/^\d+$/);

/** The row with a participant's pruning schedule, and the schema of its table. */
export const PruningSchedule = z.object({
  schema,
  cron: z.string(),
  maxDurationSeconds: z.number(),
  retentionSeconds: z.number(),
  isInternalOnly: z.boolean(),
});
export type PruningSchedule = z.infer<typeof PruningSchedule>;

/** Where an application stores the record time of its last ingested update. */
const RecordTimeColumn = z.object({ table: z.string(), column: z.string(), synchronizerColumn: z.string().optional() });
export type RecordTimeColumn = z.infer<typeof RecordTimeColumn>;

const Microseconds = z.string().regex(/^-?\d{1,18}$/);

/** How far an application has ingested a synchronizer. It need not name the only one. */
export const RecordTime = z.object({ synchronizer: z.string().optional(), recordTime: Microseconds });
export type RecordTime = z.infer<typeof RecordTime>;

const Update = z.object({ offset: Offset, recordTime: Microseconds });

/** The fixed questions about a database, each with the form of its answer. No answer contains key material. */
export const ANSWERS = {
  positions: z.record(z.string(), z.array(FactAnswer)),
  wait: z.record(z.string(), z.array(FactAnswer)),
  inventory: z.object({
    keys: names.optional(),
    kmsKeys: names.exactOptional(),
    packages: names.optional(),
    keySerial: z.number().optional(),
    confirmedKeySerial: z.number().optional(),
    keyLog: z.array(KeyChange).optional(),
  }),
  synchronizers: names,
  notes: z.record(z.string(), z.string()),
  /** A field is absent if the database lacks its table, or has more users than a query returns. */
  users: z.object({
    ledger: names.optional(),
    wallets: names.optional(),
    primaryParties: z.array(UserParty).optional(),
    walletParties: z.array(UserParty).optional(),
  }),
  /** A field is absent if the database lacks its table. */
  ingestion: z.object({
    /** Of a participant: the offset of its newest transaction. */
    newestTransaction: Offset.optional(),
    /** Null if the participant has none. */
    schedule: PruningSchedule.nullish(),
    /** Of a Splice app: the different offsets of its stores, except those of offboarded users. */
    storeOffsets: z.array(Offset).optional(),
  }),
  recordTimes: z.array(RecordTime),
  updatesAround: z.object({
    prunedUpTo: Offset,
    synchronizers: z.array(
      z.object({
        id: z.string(),
        processedUpTo: Microseconds,
        /** The time in the question, if it has one for this synchronizer. The updates lie up to it, at it and after it. */
        ingestedUpTo: Microseconds.optional(),
        last: Update.optional(),
        firstAtTime: Update.optional(),
        next: Update.optional(),
      }),
    ),
  }),
  commitments: Commitments,
  clients: z.array(
    z.object({
      text: z.string(),
      program: z.string().optional(),
      mayWrite: z.boolean(),
      ours: z.boolean(),
      isOutsider: z.literal(true).optional(),
      isWriting: z.boolean().optional(),
    }),
  ),
  changedRows: z.number(),
  databases: z.array(ServerDatabase),
  protections: names,
};

export type DatabaseUsers = z.infer<typeof ANSWERS.users>;
export type UpdatesAround = z.infer<typeof ANSWERS.updatesAround>;
export type Ingestion = z.infer<typeof ANSWERS.ingestion>;

/**
 * Asks one database the fixed questions, over a direct connection or through the probe. Each answer comes from one
 * transaction. Methods need no `this`, and reject with a subclass of `CaptureFailed`, or with `ReplicaSource`.
 */
export interface DatabaseReader {
  /** The rows for the ledger's `positions.read` and `positions.processed`. */
  readonly readPositions: () => Promise<Facts>;
  /** The rows for one of the ledger's `restore.waits`. */
  readonly readWaitProgress: (waitId: string) => Promise<Facts>;
  readonly readInventory: () => Promise<CantonInventory & Partial<Pick<NodeKeys, 'kmsKeys'>>>;
  readonly readSynchronizers: () => Promise<string[]>;
  /** What a backup records of keys, packages, pruning and synchronizers. */
  readonly readNotes: () => Promise<Record<string, string>>;
  /** A participant's Ledger API users, or a validator app's wallet users. */
  readonly readUsers: () => Promise<DatabaseUsers>;
  /** What a participant has for its apps, or how far an app's stores have read. */
  readonly readIngestion: () => Promise<Ingestion>;
  /** How far an application has ingested. A probe reads the column with which it was deployed. */
  readonly readRecordTimes: (column: RecordTimeColumn) => Promise<RecordTime[]>;
  /** Where a participant has these record times. */
  readonly readUpdatesAround: (times: readonly RecordTime[]) => Promise<UpdatesAround>;
  /** A participant's ACS commitments, summed up for each counterparty. */
  readonly readCommitments: () => Promise<Commitments>;
  /** The rows that were inserted, updated or deleted since the server's statistics were reset. */
  readonly countChangedRows: () => Promise<number>;
  /** At most ten, writers first. Also works if the server lacks the database. */
  readonly listClients: () => Promise<z.infer<typeof ANSWERS.clients>>;
  /** All but the templates and the provider's, each read in its own transaction. */
  readonly listServerDatabases: () => Promise<ServerDatabase[]>;
  /** The statements that a person would run to let the owners of the tables write. Empty if they can. */
  readonly listUnprotectStatements: () => Promise<string[]>;
}

/** The Lambda in a node's VPC. Its calls also reject with `ProbeUnavailable` and `ProbeRefused`. */
export interface Probe {
  /** `identifier`: the current name in RDS of the component's database, of a restored copy, or of a replaced one. */
  openDatabase(component: string, identifier: string): DatabaseReader;
  /** The readiness and version of the node's app. `Status` is the ledger's schema for them. */
  readApp<Status>(Status: z.ZodType<Status>): Promise<Status>;
}

/** Strict, so that a request with SQL, a table or a host is refused. */
export const DatabaseQuestion = z.strictObject({
  node: NodeName,
  component: ComponentName,
  identifier: RdsIdentifier,
  question: z.object(ANSWERS).keyof(),
  /** For the question `wait`. */
  waitId: z.string().max(100).optional(),
  /** For the question `updatesAround`. */
  times: z.array(RecordTime).max(100).optional(),
});
export type DatabaseQuestion = z.infer<typeof DatabaseQuestion>;

export const AppQuestion = z.strictObject({ node: NodeName, question: z.literal('app') });

export const ProbedDatabase = z.object({
  component: z.string(),
  kind: SnapshotKind,
  id: z.string(),
  /** The ARN of a secret, or an address without a password. */
  login: z.string(),
  passwordSecret: z.string().optional(),
  rdsIam: z.literal(true).optional(),
  databaseName: z.string().optional(),
  /** The name in the secret does not count. */
  findDatabase: z.literal(true).optional(),
  /** Set if a database without a name can be found by the tables of this role. */
  role: z.string().optional(),
  recordTime: RecordTimeColumn.optional(),
});
export type ProbedDatabase = z.infer<typeof ProbedDatabase>;

/** All that a probe may connect to. Only a deployment changes it. */
export const ProbedNode = z.object({
  network: z.string(),
  node: z.string(),
  protocol: z.string(),
  databases: z.array(ProbedDatabase),
  appUrl: z.string().optional(),
});
export type ProbedNode = z.infer<typeof ProbedNode>;

/** A failure is returned, because Lambda would drop the remedy of a thrown error. */
export const ProbeResponse = z.union([
  z.strictObject({ failure: z.object({ name: z.string(), message: z.string(), remedy: z.string() }) }),
  z.strictObject({ answer: z.unknown() }),
]);

/** The probe cannot be invoked, or cannot get the credentials or the endpoint. This says nothing about the database. */
export const ProbeUnavailable = defineCaptureFailure('ProbeUnavailable', { kind: 'external', means: 'unread' });

/** The probe was not deployed for this node, component or instance. */
export const ProbeRefused = defineCaptureFailure('ProbeRefused', 'refused');

const MAX_FUNCTION_NAME_LENGTH = 64;

export const getProbeName = (network: string, node: string, digest: Digest): string =>
  getNodeFunctionName('Probe', network, node, digest);

/** The name in Lambda of a function that serves one node. If it would be too long, a digest replaces the node's name. */
export function getNodeFunctionName(kind: 'Probe' | 'Eks', network: string, node: string, digest: Digest): string {
  const prefix = `${getNamePrefix(network)}${kind}_`;
  if (prefix.length + node.length <= MAX_FUNCTION_NAME_LENGTH) return prefix + node;
  return (prefix + digest(new TextEncoder().encode(node))).slice(0, MAX_FUNCTION_NAME_LENGTH);
}
