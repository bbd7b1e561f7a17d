import { parse } from 'yaml';
import { isObject } from '#core/parsing/json.ts';
import { maskCredentialArguments, maskCredentials } from '#core/text/mask-credentials.ts';
import { DAY_MS } from '#core/time/day.ts';
import type { Vault } from '#core/vault.ts';
import { CONFIGS_PREFIX, parseConfigNumber } from '#vault/layout/layout.ts';
import { type StoredConfig, shareNode } from '#vault/records/configs.ts';

/** Changes are shown for this many days before the config was stored. */
const REVIEWED_DAYS = 90;

/** Who can decrypt or sign, and where backups and alarms go. */
const DESTINATION = /^(encryption|signing|vault|secondVault|members|notify|console)\b/;
/** What is run, and the files that a recovery reads or writes for it. */
const COMMAND = /^nodes\b.*\.(via|command|start|stop|open|close|tools|binary|image|args|dir|files|units|genesis)$/;

/**
 * Lists what a person must check before a stored config is used: the signature shows only that it came from the backup
 * machine, where an intruder may have edited it. `decrypt` resolves to a version's text with its encrypted values.
 */
export async function reviewStoredConfig(
  vault: Vault,
  config: StoredConfig,
  verified: readonly StoredConfig[],
  decrypt: (version: StoredConfig) => Promise<string | undefined>,
): Promise<string[]> {
  // The store's times, because whoever has the signing key can sign any date.
  const objects = await Array.fromAsync(vault.list(CONFIGS_PREFIX));
  const times = new Map(objects.map(({ key, modifiedAt }) => [parseConfigNumber(key), modifiedAt.getTime()]));
  const since = (times.get(config.n) ?? 0) - REVIEWED_DAYS * DAY_MS;
  const text = await decrypt(config);
  const settings = listSettings(text ?? config.text).filter(({ path }) => DESTINATION.test(path) || COMMAND.test(path));
  const changes: string[] = [];
  let newer = { ...config, full: text };
  for (const version of verified.slice(verified.indexOf(config) + 1).filter((each) => shareNode(each, config))) {
    const time = times.get(newer.n) ?? 0;
    if (time < since) break;
    const older = { ...version, full: await decrypt(version) };
    const [before, after] = older.full && newer.full ? [older.full, newer.full] : [older.text, newer.text];
    const at = new Date(time).toISOString();
    changes.push(...subtract(after, before).map((line) => `added at ${at}: ${line}`));
    changes.push(...subtract(before, after).map((line) => `removed at ${at}: ${line}`));
    newer = older;
  }
  return [
    ...settings.map(formatSetting),
    ...(changes.length > 0 ? changes : ['no earlier version in the vault differs']),
  ];
}

interface Setting {
  readonly path: string;
  readonly value: string;
  /** The words of `value`, if the setting is a program's arguments. */
  readonly argv?: readonly string[];
}

/** Items of a list are named by their name or id, so that another order is no change. */
function flatten(value: unknown, path: string): Setting[] {
  if (isObject(value))
    return Object.entries(value).flatMap(([key, each]) => flatten(each, path ? `${path}.${key}` : key));
  if (!Array.isArray(value)) return [{ path, value: String(value) }];
  if (/\.(command|args)$/.test(path)) return [{ path, value: value.join(' '), argv: value.map(String) }];
  return value.flatMap((each) =>
    flatten(each, isObject(each) ? `${path}[${Object(each).name ?? Object(each).id}]` : path),
  );
}

const listSettings = (text: string): Setting[] => flatten(parse(text), '');

function subtract(text: string, other: string): string[] {
  const known = new Set(listSettings(other).map(({ path, value }) => `${path} ${value}`));
  return listSettings(text)
    .filter(({ path, value }) => !known.has(`${path} ${value}`))
    .map(formatSetting);
}

/** An address may have a token after its host, of which the end is enough to recognize it. A command loses only its secrets. */
function formatSetting({ path, value, argv }: Setting): string {
  if (argv !== undefined) return `${path}: ${maskCredentialArguments(argv)}`;

  const [, server, rest = ''] = (!COMMAND.test(path) && /^(https?:\/\/[^/?#]*)(.*)$/is.exec(value)) || [];
  if (server === undefined) return `${path}: ${maskCredentials(value)}`;
  return `${path}: ${maskCredentials(server)}${rest.replaceAll(/[^/?&=]{8,}([^/?&=]{4})/g, '…$1')}`;
}
