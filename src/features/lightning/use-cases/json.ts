import * as z from 'zod';
import { Sha256 } from '../../../core/names.ts';
import type { Json } from '../../shared/json.ts';
import { PluginSettings } from '../plugin/settings.ts';
import { ReplicaStatus } from '../replica-status.ts';
import { RESTORE_SOURCES } from '../restore/decide.ts';
import type { StartCheck } from './check.ts';
import type { DatabaseRestore } from './restore.ts';
import type { PluginSetup } from './setup.ts';
import type { ShipResult } from './ship.ts';
import type { UploadedSnapshot } from './snapshot.ts';
import type { ReplicaHealth } from './status.ts';

const Lines = z.array(z.string());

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

export const StartCheckJson = z.object({
  folder: z.string(),
  problems: Lines,
  open: Lines,
  /** Present if the check has replaced the database. */
  repair: z
    .object({ file: z.string(), reason: z.string(), version: z.int(), kept: z.string().nullable(), warnings: Lines })
    .optional(),
});

export const toStartCheckJson = ({ folder, problems, open, repair }: StartCheck): Json<typeof StartCheckJson> => ({
  folder,
  problems,
  open,
  ...(repair && { repair }),
});

export const SnapshotJson = z.object({ node: z.string(), version: z.int() });

export const toSnapshotJson = ({ node, version }: UploadedSnapshot): Json<typeof SnapshotJson> => ({ node, version });

export const ReplicaHealthJson = ReplicaStatus.extend({ version: z.int().nullable() });

export const toReplicaHealthJson = ({ replica }: ReplicaHealth): Json<typeof ReplicaHealthJson> => ({
  ...replica,
  version: replica.version ?? null,
});

export const ShipJson = z.union([
  z.object({ node: z.string(), vault: z.string(), entries: z.int(), version: z.int().nullable() }),
  z.object({ node: z.string(), version: z.int(), newerVersion: z.int() }),
]);

export const toShipJson = ({ status: _, ...fields }: ShipResult): Json<typeof ShipJson> => fields;

export const DatabaseRestoreJson = z.union([
  z.object({
    node: z.string(),
    nodeId: z.string().nullable(),
    file: z.string(),
    version: z.int(),
    size: z.int(),
    sha256: Sha256,
    lease: z.int(),
    isStopped: z.boolean(),
    warnings: Lines,
    steps: Lines,
  }),
  z.object({ why: z.string(), directions: Lines }),
  z.object({ why: z.string(), places: z.array(z.enum(RESTORE_SOURCES)) }),
]);

export const toDatabaseRestoreJson = ({ status: _, ...fields }: DatabaseRestore): Json<typeof DatabaseRestoreJson> =>
  fields;
