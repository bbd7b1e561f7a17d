import { ChainManifest } from '#core/chain/chain.ts';
import type { GenesisCheck } from '#core/chain/genesis-check.ts';
import type { RuleChange } from '#core/chain/rule-change.ts';
import { ignoreError } from '#core/errors.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { END_OF_TIME, listChangedRules } from '#protocols/ethereum/genesis/past-rules.ts';
import { getChainManifestKey } from '../layout/layout.ts';
import { readIfIntact } from '../logs/documents.ts';
import { listGenesisKeys, readGenesisVersionIfWarm, type StoredGenesis } from './genesis.ts';

/**
 * The newest change of rules for blocks that stored state may cover. Signatures are not checked, because the result
 * only asks for a test.
 */
export async function findNewestRuleChange(
  vault: Vault,
  node: string,
  check: GenesisCheck | undefined,
): Promise<RuleChange | undefined> {
  const keys = await listGenesisKeys(vault, node);
  if (keys.length < 2) return undefined;

  let later: StoredGenesis | undefined;
  for (const key of keys.toReversed()) {
    const earlier = (await readGenesisVersionIfWarm(vault, key))?.value;
    if (earlier === undefined) continue;

    const change = later && (await compareVersions(vault, earlier, later, check));
    if (change !== undefined) return change;
    later = earlier;
  }
  return undefined;
}

async function compareVersions(
  vault: Vault,
  earlier: StoredGenesis,
  { node, version, storedAt, text }: StoredGenesis,
  check: GenesisCheck | undefined,
): Promise<RuleChange | undefined> {
  const before = tryParseJson(earlier.text);
  const after = tryParseJson(text);
  if (listChangedRules(before, after, END_OF_TIME).length === 0) return undefined;

  const readManifest = async (seq: number) =>
    (await readIfIntact(vault, getChainManifestKey(node, seq), ChainManifest).catch(ignoreError(ColdObject)))?.value;

  // Later blocks were never imported with the earlier version. A halted chain's blocks are older than its backups.
  const previous = await readManifest(version - 1);
  const headTime = check !== undefined && check.seq >= version ? check.findings?.cursor?.time : undefined;
  const time = Math.min(Date.parse(previous?.sealedAt ?? storedAt) / 1000, headTime ?? Infinity);
  const block = previous?.head?.number ?? Infinity;

  const rules = listChangedRules(before, after, { block, time });
  if (rules.length === 0) return undefined;
  return { version, storedAt, rules, lastBlock: (await readManifest(version))?.head?.number ?? 0 };
}
