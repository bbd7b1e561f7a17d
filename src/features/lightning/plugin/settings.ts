import { open, rename } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { defineError, type LedgerholdError, messageOf } from '../../../core/errors.ts';
import { readTextFile } from '../../../io/text-file.ts';

/** In the folder where lightningd starts its plugins: that of its network, such as `~/.lightning/bitcoin`. */
export const SETTINGS_FILE = 'ledgerhold-lightning.json';

/** What the plugin has to know. lightningd gives it no arguments, and options only after the first changes. */
export const PluginSettings = z.strictObject({
  /** The name under which the replica keeps this node. */
  node: z.string().min(1),
  /** This node's private key in PEM. */
  key: z.string().startsWith('-----BEGIN PRIVATE KEY-----'),
  /** 1, or what a restore has taken over. */
  lease: z.int().min(1),
  /** Missing until the replica runs and its pin is known. */
  replica: z.strictObject({ host: z.string().min(1), port: z.int().min(1).max(65535), pin: z.string() }).optional(),
  /** Missing: the node waits while the replica is away. */
  spool: z
    .strictObject({
      /** For so long it waits. Then it goes on, and keeps its changes on its own machine. */
      afterSeconds: z.int().min(1),
      /** Of changes that it keeps at most. */
      megabytes: z.int().min(1).default(1000),
    })
    .optional(),
});
export type PluginSettings = z.infer<typeof PluginSettings>;

export const SettingsUnusable = defineError(
  'SettingsUnusable',
  'usage',
  (file: string, why: string, remedy: string) => [
    `the settings of the plugin, ${file}, cannot be used: ${why}`,
    remedy,
  ],
);

const SET_UP = 'Run `ledgerhold lightning setup` as the user of lightningd.';

/** `setup` keeps the key of the node that is in the file, so it cannot write a new one in its place. */
const CORRECT_IT =
  'Correct the file. If that is not possible, move it away and run `ledgerhold lightning setup` with the same name and replica; then start the replica with the new pin.';

/** The error of settings that are whole but for the replica. */
export const noReplica = (folder: string): LedgerholdError =>
  new SettingsUnusable(join(folder, SETTINGS_FILE), 'they name no replica yet, with `--replica HOST:PORT=PIN`', SET_UP);

/** Rejects with `SettingsUnusable`, also if there are none. */
export async function readSettings(folder: string): Promise<PluginSettings> {
  const settings = await findSettings(folder);
  if (settings === undefined) throw new SettingsUnusable(join(folder, SETTINGS_FILE), 'there is no such file', SET_UP);
  return settings;
}

/** Undefined if there are none. Rejects with `SettingsUnusable` if they are not whole. */
export async function findSettings(folder: string): Promise<PluginSettings | undefined> {
  const file = join(folder, SETTINGS_FILE);
  try {
    return PluginSettings.parse(JSON.parse(await readTextFile(file)));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw new SettingsUnusable(
      file,
      error instanceof z.ZodError ? z.prettifyError(error) : messageOf(error),
      CORRECT_IT,
    );
  }
}

/** Replaces the file as a whole. Only its owner can read it. */
export async function writeSettings(folder: string, settings: PluginSettings): Promise<void> {
  const file = join(folder, SETTINGS_FILE);
  const unfinished = `${file}.unfinished`;
  {
    await using written = await open(unfinished, 'w', 0o600);
    await written.writeFile(`${JSON.stringify(settings, undefined, 2)}\n`);
    await written.sync();
  }
  await rename(unfinished, file);
}
