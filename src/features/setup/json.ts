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
  /** The patterns of secret files that an existing .gitignore is missing. */
  unignored: Lines,
});

/** Each part is YAML in one line. */
export const StackOutputsJson = z.object({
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

export const AdoptedResourcesJson = z.object({ file: z.string(), retained: RetainedJson });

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
