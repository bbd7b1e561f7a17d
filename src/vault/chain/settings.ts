import { type ChainSettings, type CurrentSettings, StoredSettings } from '#core/chain/settings.ts';
import { type NetworkName, NodeName, toInstant } from '#core/names.ts';
import type { Vault, VaultPorts } from '#core/vault.ts';
import { getSettingsKey, getSettingsPrefix } from '../layout/layout.ts';
import { type Document, NotADocument, readDocument } from '../logs/documents.ts';
import { appendToLog, findNewestNumber, readLogNewestFirst, toLog } from '../logs/numbered.ts';

/** The newest version of a chain's settings. Undefined if nobody has set any. Rejects with `NotADocument`. */
export async function readNewestStoredSettings(
  vault: Vault,
  node: string,
): Promise<Document<StoredSettings> | undefined> {
  const n = await findNewestNumber(vault, toLog(getSettingsPrefix(node)));
  if (n === 0) return undefined;
  const key = getSettingsKey(node, n);
  const found = await readDocument(vault, key, StoredSettings);
  const before = n === 1 ? undefined : await readDocument(vault, getSettingsKey(node, n - 1), StoredSettings);
  const fits = found?.value.node === node && found.value.n === n && found.value.previous === (before?.sha256 ?? null);
  if (found !== undefined && fits) return found;
  throw new NotADocument(
    `${key} is missing, moved, or does not follow the version before it`,
    'Compare the file with another copy of the vault.',
  );
}

/** The version that applied at a time, if any, and all later ones, oldest first. Rejects with `NotADocument`. */
export async function readSettingsSince(vault: Vault, node: string, since: Date): Promise<StoredSettings[]> {
  const versions: StoredSettings[] = [];
  for await (const { value } of readLogNewestFirst(vault, toLog(getSettingsPrefix(node)), StoredSettings)) {
    versions.unshift(value);
    if (new Date(value.at) <= since) break;
  }
  return versions;
}

/** The current settings: the newest version, or what the config says if there is none. */
export async function readStoredOrDefaultSettings(
  vault: Vault,
  node: string,
  defaults: ChainSettings,
): Promise<CurrentSettings> {
  const stored = await readNewestStoredSettings(vault, node);
  const { enabled, timesADay } = stored?.value ?? defaults;
  return { enabled, timesADay, since: stored?.value.at ?? null };
}

interface SettingsPorts extends VaultPorts {
  readonly network: NetworkName;
  /** Who makes the change. */
  readonly by: string;
}

/**
 * Writes a new version with the change. Concurrent changes build on each other. A change that changes nothing is not
 * written. Resolves to the newest version.
 */
export async function updateChainSettings(
  { vault, clock, network, by }: SettingsPorts,
  node: string,
  defaults: ChainSettings,
  change: { readonly [Field in keyof ChainSettings]?: ChainSettings[Field] | undefined },
): Promise<StoredSettings | undefined> {
  return appendToLog(vault, async (put) => {
    const before = await readNewestStoredSettings(vault, node);
    const { enabled, timesADay } = before?.value ?? defaults;
    const after = { enabled: change.enabled ?? enabled, timesADay: change.timesADay ?? timesADay };
    if (after.enabled === enabled && after.timesADay === timesADay) return before?.value;
    const n = (before?.value.n ?? 0) + 1;
    const version: StoredSettings = {
      format: 'ledgerhold/settings/1',
      network,
      node: NodeName.parse(node),
      n,
      previous: before?.sha256 ?? null,
      at: toInstant(clock.now()),
      by,
      ...after,
    };
    return (await put(getSettingsKey(node, n), version)).value;
  });
}
