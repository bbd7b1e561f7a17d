import { ConfigInvalid, parseConfig } from '#config/parse.ts';
import type { Config } from '#config/schema.ts';
import { MASK, removeSecrets } from '#config/yaml/without-secrets.ts';
import { ChainManifest } from '#core/chain/chain.ts';
import { ignoreError, tryOrUndefined } from '#core/errors.ts';
import { cannotTell, DONE, notDone } from '#core/restore/steps.ts';
import { Manifest } from '#core/sets/manifest.ts';
import { ColdObject } from '#core/vault.ts';
import { toTesseraNodeName } from '#protocols/ethereum/payloads.ts';
import { readScheduleRecords } from '#vault/checks/schedules.ts';
import { getChainManifestKey, getManifestKey } from '#vault/layout/layout.ts';
import { NotADocument, readIfIntact } from '#vault/logs/documents.ts';
import { resolveTrustedKeys, type Trust } from '#vault/logs/trust.ts';
import { readStoredConfigs, type StoredConfig } from '#vault/records/configs.ts';
import { readLatestLease } from '#vault/records/leases.ts';
import type { RunCondition } from '../contracts/recovery.ts';
import type { TestOptions } from './run-list.ts';

type Backup = Pick<Manifest, 'network' | 'node' | 'slot' | 'sealedAt' | 'schedule'>;

/** The config that a new machine would get. It says what a test must find, and none of its commands or addresses is used. */
export interface TestedConfig {
  readonly stored: StoredConfig | undefined;
  /** This machine's stands in for a missing one. */
  readonly config: Config | undefined;
  readonly need: RunCondition;
}

export async function readTestedConfig(backup: Backup, options: TestOptions): Promise<TestedConfig> {
  const { vault, publicKeys, local } = options;
  const trust = await resolveTrustedKeys(vault, publicKeys);
  const { current, verified, findings } = await readStoredConfigs(vault, trust);
  const own = local?.config.network === backup.network ? local.config : undefined;
  const isTested = (name: string): boolean => name === backup.node || toTesseraNodeName(name) === backup.node;
  // No backup will store the config of a retired node again, so the last one that names it counts.
  const mayBeRetired = options.isFresh !== true && own?.nodes.some(({ name }) => isTested(name)) !== true;
  const stored = (mayBeRetired ? verified : current).find(({ nodes }) => nodes.some(isTested));
  const isOwn = stored === undefined || (local?.configText && removeSecrets(local.configText).text) === stored.text;
  const parsed = isOwn ? own : tryParseConfig(stored);
  const read = async () => {
    if (stored !== undefined) return parsed === undefined ? cannotTell() : DONE;
    const owing = await findWhoOwesConfig(backup, options, trust);
    if (owing === undefined) return DONE;
    // An app need not give its stack a config.
    if (owing === 'stack' && verified.length + findings.length === 0) return cannotTell();
    return notDone(`no current one with a trusted signature names ${backup.node}`);
  };
  return {
    stored,
    config: parsed ?? own,
    need: { id: 'stored-config', title: 'the vault has the config', remedy: 'Take a backup.', read },
  };
}

/** Undefined for that of a newer release. The masks are numbered, because the schema refuses two nodes with one address. */
function tryParseConfig({ text }: StoredConfig): Config | undefined {
  const numbered = text.replaceAll(MASK, (mask, at) => `${mask}-${at}`);
  return tryOrUndefined(() => parseConfig('the stored config', numbered), ConfigInvalid);
}

/** A chain's schedule is recorded just after its manifest. */
const SCHEDULE_DELAY_MS = 10 * 60_000;
/** A stack stores its config within an hour of the first backup, and copies it to the second vault within the next. */
const STACK_DELAY_MS = 3 * 3_600_000;

/** The releases that store the config are those that record the schedule. A member's copy has neither. */
async function findWhoOwesConfig(
  backup: Backup,
  options: TestOptions,
  trust: Trust,
): Promise<'machine' | 'stack' | undefined> {
  const { network, node, slot, sealedAt } = backup;
  const { vault, clock, local, isFresh = false } = options;
  const [record] = await readScheduleRecords({ vault, network, trust }, node, clock.now());
  const isRecorded = record !== undefined && Date.parse(record.at) < Date.parse(sealedAt) + SCHEDULE_DELAY_MS;
  if (!isFresh && !isRecorded && backup.schedule === undefined) return undefined;
  const lease = await readLatestLease(vault, node, slot).catch(ignoreError(NotADocument, ColdObject));
  if (local?.config.aws === undefined && lease?.value.holder.startsWith('arn:') !== true) return 'machine';
  const first =
    (await readIfIntact(vault, getManifestKey(node, 1), Manifest)) ??
    (await readIfIntact(vault, getChainManifestKey(node, 1), ChainManifest));
  return clock.now().getTime() - Date.parse(first?.value.sealedAt ?? sealedAt) > STACK_DELAY_MS ? 'stack' : undefined;
}
