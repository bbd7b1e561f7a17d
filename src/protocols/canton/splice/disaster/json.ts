import * as z from 'zod';
import { Notice, WalletBinding } from '#core/restore/notices.ts';
import { LeftBehind } from './left-behind.ts';
import { SnapshotRecord } from './records.ts';

const Lines = z.array(z.string());
const Steps = z.array(z.object({ title: z.string(), lines: Lines }));
const KeyStorage = z.enum(['plaintext', 'kms']);

export const RecoverJson = z.object({
  node: z.string(),
  /** Id of the backup set that the identities were read from; null if they came from a file. */
  set: z.string().nullable(),
  /** The id of the old participant. */
  from: z.string(),
  participant: z.string(),
  partyHint: z.string(),
  partyHintSource: z.string(),
  file: z.string(),
  keys: KeyStorage,
  /** The backup or database whose key changes were added to the identities; null if they are unchanged. */
  keysCorrectedFrom: z.string().nullable(),
  /** If so, `steps` has the rotation. */
  mayNameRevokedKeys: z.boolean(),
  /** The participant ids of earlier recoveries. */
  usedBefore: Lines,
  /** The file with the temporary Helm values; null without Kubernetes. */
  valuesFile: z.string().nullable(),
  /** Null unless an earlier replacement may host the parties. */
  partiesToMigrate: Lines.nullable(),
  /** The wallet users with another party than the operator's; null if the app's database could not be read. */
  walletUsers: Lines.nullable(),
  /** The known wallet users who need their party back. */
  wallets: z.array(WalletBinding),
  /** Null if neither the participant's database nor its dump was read. */
  leftBehind: LeftBehind.nullable(),
  /** The warnings about payments and wallet users that `cautions` has as text. */
  notices: z.array(Notice),
  /** What the operator must know before the first step. */
  cautions: Lines,
  steps: Steps,
});

export const DeriveIdentitiesJson = z.object({
  node: z.string(),
  from: z.string(),
  participant: z.string(),
  keys: KeyStorage,
  kmsKeys: Lines,
  file: z.string(),
  mayNameRevokedKeys: z.boolean(),
});

export const RollForwardJson = z.object({
  node: z.string(),
  version: z.string().nullable(),
  synchronizer: z.string().nullable(),
  successor: z.string().nullable(),
  serial: z.string(),
  caughtUp: z.enum(['yes', 'no', 'unknown']),
  newestEvent: z.string().nullable(),
  steps: Steps,
});

export const DataSnapshotJson = SnapshotRecord.extend({ users: z.int(), packages: z.int() });

export const PlaceSnapshotJson = z.object({
  ...SnapshotRecord.pick({ node: true, confirmed: true, stateOf: true, takenAt: true }).shape,
  ...SnapshotRecord.pick({ participant: true, migrationId: true, health: true }).shape,
  file: z.string(),
  /** The path at which the validator app expects the file. */
  place: z.string(),
  steps: Steps,
});

export const RemoveSnapshotJson = z.object({ node: z.string(), confirmed: z.string(), removed: Lines, remains: Lines });
