import { isChainNode } from '#config/order.ts';
import { getInitialChainSettings } from '#config/sets/every.ts';
import { type ChainManifest, HistoryDamaged } from '#core/chain/chain.ts';
import { formatSetId } from '#core/names.ts';
import { listChainFaults } from '#core/restore/faults.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { readAgreement, readCitedRecord } from '#vault/chain/history.ts';
import { readFinalBlockReplacement, readObservations } from '#vault/chain/observations.ts';
import { readNewestStoredSettings } from '#vault/chain/settings.ts';
import { HISTORY, readSealedManifest } from '#vault/logs/manifest-log.ts';
import { readEvidence } from '#vault/records/evidence.ts';
import { readChainHistory } from '../../status/history/history.ts';
import { toHistoryJson } from '../../status/history/json.ts';
import { toKaleidoHistoryJson } from '../../status/history/kaleido-json.ts';
import { MAX_CHAIN_BACKUPS, type ViewData, type ViewQuery } from '../contract.ts';
import { describeRead, findSeenDamage } from '../evidence.ts';
import { countDown, formatVaultCommand, listConfiguredNodes, type VaultReader } from '../vault-reader.ts';

type Chain = ViewData<'chain'>;

const DEFAULT_BACKUPS = 20;

/** Reads a chain's newest backups only, so that a long history costs no more than a short one. */
export async function readChain(reader: VaultReader, query: ViewQuery<'chain'>): Promise<Chain> {
  const { ctx, configured, vault, trust } = reader;
  const { node, backups = DEFAULT_BACKUPS } = query;
  const newest = reader.nodes.find(({ name, isChain }) => name === node && isChain)?.newest ?? 0;
  const manifests = await mapConcurrent(countDown(newest, backups), (seq) => requireManifest(vault, node, seq));
  const [last] = manifests;
  const reorganisations = manifests.filter(({ orphaned }) => orphaned.length > 0);
  const [schedule, files, observations, agreement, replaced, records] = await Promise.all([
    readSchedule(reader, node),
    readFiles(vault, manifests),
    last && readObservations(vault, last),
    last && readAgreement(vault, last),
    mapConcurrent(reorganisations, (each) => readFinalBlockReplacement(vault, each)),
    readEvidence({ vault, trust, network: configured?.config.network }, node, ctx.clock.now()),
  ]);
  const { vault: location } = ctx.access;
  const read = last?.head && describeRead(reader, records, { blocks: [0, last.head.number] }, listChainFaults(records));
  const seen = last && (await findSeenDamage(reader, formatSetId(node, last.seq)));
  return {
    schedule,
    head: last?.head ?? null,
    sealedAt: last?.sealedAt ?? null,
    backlog: observations?.backlog ?? null,
    replaced: replaced.filter((each) => each !== undefined),
    evidence: agreement?.value.evidence ?? null,
    files,
    more: newest > backups && backups < MAX_CHAIN_BACKUPS ? Math.min(4 * backups, MAX_CHAIN_BACKUPS) : null,
    read: seen ?? read ?? null,
    commands: {
      schedule: ctx.formatCommand(['nodes', 'set', node, '--enable', '--times-a-day', `${schedule?.timesADay ?? 1}`]),
      history: ctx.formatCommand(['history', '--node', node], location === undefined ? {} : { vault: location }),
      backup: ctx.formatCommand(['backup', '--node', node]),
      verify: formatVaultCommand(reader, 'verify'),
    },
  };
}

async function requireManifest(vault: Vault, node: string, seq: number): Promise<ChainManifest> {
  const manifest = await readSealedManifest(vault, HISTORY, node, seq);
  if (manifest !== undefined) return manifest.value;
  const remedy = 'Put the original file back, from a member’s bucket or an older version of the object.';
  throw new HistoryDamaged(`${HISTORY.getKey(node, seq)} is missing`, remedy);
}

export async function readSchedule({ vault, configured }: VaultReader, node: string): Promise<Chain['schedule']> {
  const stored = (await readNewestStoredSettings(vault, node))?.value;
  if (stored !== undefined) return stored;
  const config = listConfiguredNodes(configured).find(({ name }) => name === node);
  return config !== undefined && isChainNode(config)
    ? { ...getInitialChainSettings(config), at: null, by: null }
    : null;
}

/** `manifests`: the newest ones, newest first. Only a newer manifest can take a file out of the chain. */
function readFiles(vault: Vault, manifests: readonly ChainManifest[]): Promise<Chain['files']> {
  const orphanedDigests = new Set(manifests.flatMap(({ orphaned }) => orphaned.map(({ sha256 }) => sha256)));
  const cited = manifests.flatMap(({ seq, records }) => records.toReversed().map((record) => ({ ...record, seq })));
  return mapConcurrent(cited, async ({ key, sha256, seq }) => {
    const { file, start, end, exportedAt, transactions } = (await readCitedRecord(vault, key, sha256)).value;
    return {
      name: file.name,
      seq,
      exportedAt,
      first: start.number,
      last: end.number,
      transactions,
      bytes: file.size,
      sha256: file.sha256,
      isCanonical: !orphanedDigests.has(sha256),
    };
  });
}

export async function readHistoryDownload(
  { ctx }: VaultReader,
  { node, format }: ViewQuery<'history'>,
): Promise<ViewData<'history'>> {
  const history = await readChainHistory(ctx, { node });
  const json = format === 'kaleido' ? toKaleidoHistoryJson(history) : toHistoryJson(history);
  const name = `${node}-history${format === 'kaleido' ? '-kaleido' : ''}.json`;
  return { name, text: `${JSON.stringify(json, undefined, 2)}\n` };
}
