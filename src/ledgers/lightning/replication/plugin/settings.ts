import { join } from 'node:path';
import * as z from 'zod';
import { defineError, getErrorCode, getErrorMessage, type LedgerholdError } from '#core/errors.ts';
import { parseJsonText } from '#core/parsing/json.ts';
import { describeSchemaError } from '#core/parsing/schema-error.ts';
import { writeFileAtomically } from '#io/system/replace-file.ts';
import { readTextFile } from '#io/system/text-file.ts';

/** Stored in the network folder where lightningd starts its plugins, such as `~/.lightning/bitcoin`. */
export const SETTINGS_FILE = 'ledgerhold-lightning.json';

/** Read from a file, because lightningd passes no arguments to plugins, and options only after the first writes. */
export const PluginSettings = z.strictObject({
  /** The name under which the replica stores this node. */
  node: z.string().min(1),
  /** This node's private key in PEM. */
  key: z.string().startsWith('-----BEGIN PRIVATE KEY-----'),
  /** The fencing number that lets this node write to the replica: 1 at first, raised by each restore. */
  lease: z.int().min(1),
  /** The replica's address and key pin. Absent until the replica runs and its pin is known. */
  replica: z.strictObject({ host: z.string().min(1), port: z.int().min(1).max(65535), pin: z.string() }).optional(),
  /** Lets the node buffer writes on its own disk while the replica is unreachable. If absent, the node waits. */
  spool: z
    .strictObject({
      /** How long the node waits for the replica before it continues and spools its writes locally. */
      afterSeconds: z.int().min(1),
      /** Maximum size of the spool. */
      megabytes: z.int().min(1).default(1000),
    })
    .optional(),
});
export type PluginSettings = z.infer<typeof PluginSettings>;

export const SettingsUnusable = defineError(
  'SettingsUnusable',
  'usage',
  (file: string, reason: string, remedy: string) => [
    `the plugin’s settings in ${file} cannot be used: ${reason}`,
    remedy,
  ],
);

const SETUP_REMEDY =
  'Run `ledgerhold lightning setup` as the user of lightningd. If you have, give the arguments of lightningd after `--`.';

/** `setup` reuses the node's key from the existing file, so it cannot overwrite a file that it cannot parse. */
const CORRECT_FILE_REMEDY =
  'Correct the file. If that is not possible, move it away and run `ledgerhold lightning setup` with the same name and replica; then start the replica with the new pin.';

/** The error for settings that are valid but name no replica. */
export const createNoReplicaError = (folder: string): LedgerholdError =>
  new SettingsUnusable(
    join(folder, SETTINGS_FILE),
    'they name no replica yet',
    'Run `ledgerhold lightning setup --replica HOST:PORT=PIN`, with the address and pin that the replica prints.',
  );

/** Rejects with `SettingsUnusable` if the settings are invalid or missing. */
export async function readSettings(folder: string): Promise<PluginSettings> {
  const settings = await readSettingsIfPresent(folder);
  if (settings === undefined)
    throw new SettingsUnusable(join(folder, SETTINGS_FILE), 'there is no such file', SETUP_REMEDY);
  return settings;
}

/** Resolves to undefined if the file is missing. Rejects with `SettingsUnusable` if it is invalid. */
export async function readSettingsIfPresent(folder: string): Promise<PluginSettings | undefined> {
  const file = join(folder, SETTINGS_FILE);
  try {
    return PluginSettings.parse(parseJsonText(await readTextFile(file)));
  } catch (error) {
    if (getErrorCode(error) === 'ENOENT') return undefined;
    throw new SettingsUnusable(
      file,
      error instanceof z.ZodError ? describeSchemaError(error) : getErrorMessage(error),
      CORRECT_FILE_REMEDY,
    );
  }
}

/** Replaces the file atomically. Only its owner can read it. */
export async function writeSettings(folder: string, settings: PluginSettings): Promise<void> {
  await writeFileAtomically(join(folder, SETTINGS_FILE), `${JSON.stringify(settings, undefined, 2)}\n`);
}
