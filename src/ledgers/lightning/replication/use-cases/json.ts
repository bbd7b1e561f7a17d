import * as z from 'zod';
import { Sha256 } from '#core/names.ts';
import type { Json } from '#features/shared/json.ts';
import { PluginSettings } from '../plugin/settings.ts';
import { ReplicaStatus } from '../replica-status.ts';
import { RESTORE_SOURCES } from '../restore/decide.ts';
import type { PluginSetup } from './setup.ts';
import type { UploadedSnapshot } from './snapshot.ts';
import type { ReplicaHealth } from './status.ts';

const Lines = z.array(z.string());

type WithStatus<Status extends string, Fields extends z.ZodType> = { readonly status: Status } & Json<Fields>;

export const PluginSetupJson = z.object({
  file: z.string(),
  node: z.string(),
  pin: z.string(),
  replica: PluginSettings.shape.replica.unwrap().nullable(),
  line: z.string(),
});

export const toPluginSetupJson = ({ file, node, pin, replica, line }: PluginSetup): Json<typeof PluginSetupJson> => ({
  file,
  node,
  pin,
  replica: replica ?? null,
  line,
});

const Repair = z.object({
  file: z.string(),
  reason: z.string(),
  /** The version of the new database. */
  version: z.int(),
  /** Where the old file is. Null if it was empty. */
  kept: z.string().nullable(),
  warnings: Lines,
});
export type Repair = Json<typeof Repair>;

export const StartCheckJson = z.object({
  folder: z.string(),
  problems: Lines,
  open: Lines,
  /** Present if the check has replaced the database. */
  repair: Repair.optional(),
});
type StartCheckJson = Json<typeof StartCheckJson>;

export const toStartCheckJson = ({ folder, problems, open, repair }: StartCheckJson): StartCheckJson => ({
  folder,
  problems,
  open,
  ...(repair && { repair }),
});

export const SnapshotJson = z.object({ node: z.string(), version: z.int() });

export const toSnapshotJson = ({ node, version }: UploadedSnapshot): Json<typeof SnapshotJson> => ({ node, version });

export const ReplicaHealthJson = ReplicaStatus.extend({
  version: z.int().nullable(),
  /** How the node could still commit without the plugin. */
  warnings: Lines.optional(),
});

export const toReplicaHealthJson = ({ replica, warnings = [] }: ReplicaHealth): Json<typeof ReplicaHealthJson> => ({
  ...replica,
  version: replica.version ?? null,
  warnings,
});

const Shipped = z.object({ node: z.string(), vault: z.string(), entries: z.int(), version: z.int().nullable() });
/** The node has reached `newerVersion`, which neither the replica nor the vault has. */
const NotRestorable = z.object({ node: z.string(), version: z.int(), newerVersion: z.int() });

export const ShipJson = z.union([Shipped, NotRestorable]);

export type ShipResult = WithStatus<'SHIPPED', typeof Shipped> | WithStatus<'NOT_RESTORABLE', typeof NotRestorable>;

export const toShipJson = ({ status: _, ...fields }: ShipResult): Json<typeof ShipJson> => fields;

const Restored = z.object({
  node: z.string(),
  nodeId: z.string().nullable(),
  file: z.string(),
  version: z.int(),
  size: z.int(),
  sha256: Sha256,
  lease: z.int(),
  isStopped: z.boolean(),
  warnings: Lines,
  /** What to do before and after starting lightningd. */
  steps: Lines,
});
/** The newest state is lost, so the channels can only be closed. */
const CloseOnly = z.object({ why: z.string(), directions: Lines });
/** These sources are unreachable, and may have a newer state. */
const PlaceAway = z.object({ why: z.string(), places: z.array(z.enum(RESTORE_SOURCES)) });

export const DatabaseRestoreJson = z.union([Restored, CloseOnly, PlaceAway]);

export type DatabaseRestore =
  | WithStatus<'RESTORED', typeof Restored>
  | WithStatus<'CLOSE_ONLY', typeof CloseOnly>
  | WithStatus<'PLACE_AWAY', typeof PlaceAway>;

export const toDatabaseRestoreJson = ({ status: _, ...fields }: DatabaseRestore): Json<typeof DatabaseRestoreJson> =>
  fields;
