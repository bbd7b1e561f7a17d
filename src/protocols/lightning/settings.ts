import * as z from 'zod';
import { tryParseJson } from '#core/parsing/json.ts';
import type { Reading } from '#core/sets/positions.ts';
import { StoredAccess } from '#core/storage/file-access.ts';
import { NodeFiles } from '../shared/node-files.ts';

/** `Artifact.content` of the stored settings. */
export const SETTINGS_CONTENT = 'lightning-settings-json';

/** What a new machine needs to fetch the database and start lightningd. Unencrypted, it has no key, file or argument. */
export const StoredSettings = z.object({
  format: z.literal('ledgerhold/lightning-settings/1'),
  /** The plugin's settings file. */
  plugin: z.looseObject({}).optional(),
  /** Where the spool's link leads. */
  spools: z.string().optional(),
  files: NodeFiles,
  /** The owners and modes of the folder and its files. Backups of earlier releases lack it. */
  access: StoredAccess.optional(),
  /** The command line of lightningd. */
  args: z.array(z.string()),
  /** The block of the oldest coin or channel, from which a new database must read the chain. */
  firstBlock: z.int().optional(),
  /** `ChannelBackups.records`. Backups of earlier releases lack it. */
  scb: z.array(z.string()).optional(),
});
export type StoredSettings = z.infer<typeof StoredSettings>;

export const parseSettingsReading = (bytes: Uint8Array): Reading =>
  StoredSettings.safeParse(tryParseJson(bytes)).success
    ? { status: 'known', role: 'settings', identity: null, counters: [] }
    : { status: 'unknown', reason: 'the settings have an unexpected format' };

/** The plugin's settings, in the network folder where lightningd starts its plugins, such as `~/.lightning/bitcoin`. */
export const SETTINGS_FILE = 'ledgerhold-lightning.json';

/** The gRPC and REST plugins make these where they find none. Their clients trust no others. */
export const CERTIFICATES = ['ca', 'server', 'client'].flatMap((name) => [`${name}.pem`, `${name}-key.pem`]);
