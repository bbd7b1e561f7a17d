import * as z from 'zod';

const Lines = z.array(z.string());

export const NewConfigJson = z.object({
  file: z.string(),
  protocol: z.string(),
  /** The key files to copy to another machine. */
  keepElsewhere: z.array(z.enum(['identity.txt', 'public-key.pem'])),
  /** The key files next to the config. One that existed is used as it is. */
  keys: z.array(z.object({ name: z.string(), isNew: z.boolean() })),
  /** The lines of the config with a value to replace. */
  placeholderLines: z.array(z.int()),
  /** The existing secret files that `git add` would still take, as it does if git tracks them. */
  unignored: Lines,
  /** The page to keep offline. */
  page: z.string(),
});

export const RecoveryPageJson = NewConfigJson.pick({ page: true }).extend({
  /** In the chart's pod, where `page` is `-` and no file is written. */
  text: z.string().optional(),
});

export const RecoveredConfigJson = NewConfigJson.pick({
  file: true,
  keys: true,
  placeholderLines: true,
  page: true,
}).extend({
  /** The address of the vault that was found. */
  vault: z.string(),
  /** The stored config has this vault as its second one. The written config has it as its only one. */
  isSecondVault: z.boolean(),
  /** Present if the vault is the copy that a member receives. The written config only reads it. */
  isMemberCopy: z.boolean().optional(),
  /** The systemd unit that runs the scheduled backups. Absent if this machine takes none. */
  unit: z.string().optional(),
  /** Present if the written config only tests and reads. */
  isRehearsal: z.boolean().optional(),
  /** Null if the vault has no verified config, so that an example was written. */
  storedAt: z.string().nullable(),
  nodes: Lines,
  /** The paths of the values that can hold secrets, and were not stored or not decrypted. */
  omitted: Lines,
  /** The stored config's recipients, commands, receivers and vaults, and its recent changes. */
  review: Lines.optional(),
  /** The variables (`$NAME`) and files that the config names, and that this machine lacks. */
  missing: Lines,
  /** Present if the vault is read as of this time, because its signing key was stolen. */
  asOf: z.string().optional(),
  /** Present if the config is now for the second vault's account and Region. `outdated`: paths of values to replace. */
  moved: z.object({ account: z.string(), region: z.string(), outdated: Lines }).optional(),
});

/** Each part is YAML in one line. */
export const StackOutputsJson = z.object({
  /** The config's absolute path. */
  file: z.string(),
  vault: z.string(),
  signing: z.string(),
  encryption: z.string(),
});

/** `aws.retained` as it is written into the config, without the config's defaults. */
export const RetainedJson = z.object({
  bucket: z.string().optional(),
  accessLogs: z.string().optional(),
  keys: z.object({
    vault: z.string().optional(),
    backups: z.string().optional(),
    signing: z.string().optional(),
    identities: z.string().optional(),
  }),
  secrets: Lines.optional(),
  second: z.object({ key: z.string(), accessLogs: z.string().optional() }).optional(),
});

/** The config's absolute path, and its new value of `aws.retained`. */
export const AdoptedResourcesJson = z.object({ file: z.string(), retained: RetainedJson });

export const TakeOverJson = z.object({
  /** Null if it was deleted before. */
  deletedStack: z.string().nullable(),
  /** False with `asOf`: the deployment then creates a new vault. */
  isAdopted: z.boolean(),
  /** The nodes whose backups are refused until they are restored. */
  paused: Lines,
  /** With `--vault`: the construct's prop. */
  adoptedVault: z
    .object({
      bucket: z.string(),
      key: z.string(),
      accessLogs: z.string().optional(),
      earlierKeys: Lines,
      regionInNames: z.boolean().optional(),
      recoveryStarted: z.string().optional(),
    })
    .optional(),
});

export const PostgresInstallJson = z.object({
  installed: z.array(
    z.object({
      /** The server package includes the client programs. */
      part: z.literal('server'),
      version: z.string(),
      folder: z.string(),
      /** True if this PostgreSQL version was already installed, so that nothing was downloaded. */
      kept: z.boolean(),
    }),
  ),
});
