import { realpath } from 'node:fs/promises';
import { dirname, join, relative, resolve } from 'node:path';
import * as z from 'zod';
import { readOrElse } from '#core/errors.ts';
import { toInstant } from '#core/names.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { buildCopyNotes, keepIfMissing, type LedgerCopy, parseCopyNotes } from '#core/sets/ledger-copies.ts';
import type { Captured } from '#core/sets/receipts.ts';
import { readAccess } from '#io/system/file-access.ts';
import type { LocalFetchPorts } from '../contracts/fetched.ts';
import { readNodeFiles } from '../shared/node-files.ts';
import { readChannelBackups } from './channel-backups.ts';
import {
  listNeededPlugins,
  readChannelsCopy,
  readOptions,
  toChannelsCopy,
  toCommandLine,
  UNREAD_REPLICA,
} from './options.ts';
import { identifyReplica, toReplicaNotes } from './replica-facts.ts';
import { type LightningRpc, MethodMissing } from './rpc.ts';
import type { LightningNode } from './schema.ts';
import { CERTIFICATES, parseSettingsReading, SETTINGS_CONTENT, SETTINGS_FILE, StoredSettings } from './settings.ts';

const CHANNEL_RECORDS = 'the channels’ records';

/** No failed call here may cost the backup of the secret, so the note `unanswered` names what it costs. */
export async function captureSettings(
  { folder, acceptLoss }: LightningNode,
  rpc: LightningRpc,
  ports: LocalFetchPorts,
): Promise<Omit<Captured, 'endedAt'>> {
  const startedAt = toInstant(ports.now());
  const { isEncrypted = false } = ports;
  const unread = new Map<string, string>();
  const readOrNote = <T>(what: string, read: () => Promise<T>): Promise<T | undefined> =>
    readOrElse(read, (failure): undefined => {
      if (!(failure instanceof MethodMissing)) unread.set(what, `${what} (${failure.message})`);
    });

  const all = (await readOrNote('the node’s options', () => readOptions(rpc, folder))) ?? [];
  const plugins = (await readOrNote('the list of plugins', () => listNeededPlugins(rpc, all, folder))) ?? [];
  const options = isEncrypted ? all : [];
  const named = options
    .flatMap(({ name, value = '', source }) => /^\/.+?(?=(:\d+)?$)/.exec(name === 'conf' ? value : source)?.[0] ?? [])
    .map((file) => toStoredName(folder, file));
  const rest = options.find(({ name }) => name === 'clnrest-certs')?.value ?? '';
  const certificates = CERTIFICATES.flatMap((name) => [name, toStoredName(folder, resolve(folder, rest, name))]);
  const configs = isEncrypted ? ['../config', 'config', 'config.setconfig', ...named, ...certificates] : [];
  const read = await readWithIncludes(folder, [SETTINGS_FILE, ...configs]);
  const { [SETTINGS_FILE]: text = '', ...files } = read.files;
  const plugin = StoredSettings.shape.plugin.safeParse(tryParseJson(text)).data;
  const tip = await readOrNote('the node’s block height', () => readTip(rpc));
  const channels = await readOrNote(CHANNEL_RECORDS, () => readChannelBackups(rpc));
  // An empty list makes every channel count as not backed up, so that `serve` repeats the backup.
  const fundings = unread.has(CHANNEL_RECORDS) ? [] : channels?.fundings;
  const settings: StoredSettings = {
    format: 'ledgerhold/lightning-settings/1',
    plugin: isEncrypted ? plugin : plugin && { ...plugin, key: undefined },
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- most nodes have no such folder, and a restore looks in the usual place
    spools: await realpath(join(folder, 'ledgerhold-spool')).catch(() => undefined),
    files,
    access: readAccess(folder, ['hsm_secret', ...Object.keys(read.files)]),
    args: toCommandLine(options),
    firstBlock:
      tip === undefined ? undefined : await readOrNote('the node’s first block', () => readFirstBlock(rpc, tip)),
    scb: channels?.records,
  };
  const answer = await readOrElse(
    () => readChannelsCopy(rpc, folder),
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the copy is then unconfirmed, and one that was missing stays so
    () => undefined,
  );
  const seen = answer ?? (await inferChannelsCopy(settings, ports));
  const wallet = seen.isExternal && (await ports.readWallet?.(folder));
  // Also without the plugin: that is when the replica must learn that it is behind.
  const replica = seen.isExternal ? undefined : await ports.readReplica?.(folder);
  const asked = seen === UNREAD_REPLICA ? replica?.copy : wallet?.copy;

  const isUnanswered =
    asked === undefined ? answer === undefined : asked.isUnchecked === true || asked.silent !== undefined;
  const previous = isUnanswered ? await ports.readPreviousFacts?.() : undefined;
  const copy = keepIfMissing(asked ?? seen, parseCopyNotes(previous ?? {}).copies);

  const bytes = Buffer.from(JSON.stringify(settings));
  const artifact = await ports.store(bytes, { name: '.json', content: SETTINGS_CONTENT });
  const identity = identifyReplica(text);
  const isPluginOff = identity.replica !== undefined && answer !== undefined && answer !== UNREAD_REPLICA;
  const notes = {
    ...toReplicaNotes({ ...identity, isPluginOff }),
    ...replica?.notes,
    ...buildCopyNotes([copy], acceptLoss),
    ...(copy.isExternal && { database: 'external', ...wallet?.notes }),
    ...(settings.args.length > 0 && { args: String(settings.args.length) }),
    ...(plugins.length > 0 && { plugins: plugins.join(', ') }),
    ...(tip !== undefined && { block: String(tip) }),
    ...(fundings !== undefined && { fundings: fundings.join(' ') }),
    ...(unread.size > 0 && { unanswered: [...unread.values()].join(', ') }),
    ...read.notes,
  };
  return { startedAt, artifacts: [artifact], reading: parseSettingsReading(bytes), versions: {}, notes };
}

export const warnOfUnreadSettings = (unread: string | undefined): string[] =>
  unread === undefined ? [] : [`the backup lacks ${unread}. Back the node up again.`];

/** Without an answer from lightningd. A recovery protects an external database only if its backup calls it that. */
async function inferChannelsCopy({ plugin, files }: StoredSettings, ports: LocalFetchPorts): Promise<LedgerCopy> {
  const isConfigured = Object.values(files).some((text) => /^wallet=(postgres|sqlite3:\/\/.+:)/m.test(text));
  const wasExternal = (await ports.readPreviousFacts?.())?.['settings.database'] === 'external';
  return plugin === undefined && (isConfigured || wasExternal)
    ? { ...toChannelsCopy('unconfirmed', 'its database is copied by other means, and was not read'), isExternal: true }
    : UNREAD_REPLICA;
}

const toStoredName = (folder: string, file: string): string =>
  file.startsWith(`${dirname(folder)}/`) ? relative(folder, file) : file;

/** `listconfigs` does not name a file that sets no option in force, but lightningd does not start without it. */
async function readWithIncludes(folder: string, names: readonly string[]): ReturnType<typeof readNodeFiles> {
  const read = await readNodeFiles(folder, names);
  const included = Object.entries(read.files).flatMap(([name, text]) =>
    [...text.matchAll(/^include (.+)/gm)].map(([, file = '']) =>
      toStoredName(folder, resolve(folder, dirname(name), file)),
    ),
  );
  return included.every((name) => names.includes(name)) ? read : readWithIncludes(folder, [...names, ...included]);
}

const Funds = z.object({
  outputs: z.array(z.object({ blockheight: z.int().optional() })),
  channels: z.array(z.object({ short_channel_id: z.string().optional() })),
});

const readTip = async (rpc: LightningRpc): Promise<number> =>
  (await rpc('getinfo', {}, z.object({ blockheight: z.int() }))).blockheight;

/** Spent coins count too: a new wallet looks only a few addresses beyond the last one that it has seen used. */
async function readFirstBlock(rpc: LightningRpc, tip: number): Promise<number> {
  const { outputs, channels } = await rpc('listfunds', { spent: true }, Funds);
  const funded = channels.map(({ short_channel_id: id }) => (id === undefined ? tip : Number.parseInt(id, 10)));
  return [...outputs.map(({ blockheight = tip }) => blockheight), ...funded].reduce((a, b) => Math.min(a, b), tip);
}
