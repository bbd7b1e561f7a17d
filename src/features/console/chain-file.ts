import { createHash } from 'node:crypto';
import { HistoryDamaged } from '#core/chain/chain.ts';
import { readCitedRecord } from '#vault/chain/history.ts';
import { getChainFileKey, getRecordKey } from '#vault/layout/layout.ts';
import { HISTORY, readSealedManifest } from '#vault/logs/manifest-log.ts';
import { UsageError } from '../shared/usage-error.ts';
import type { ChainFileQuery } from './contract.ts';
import type { OpenFile } from './service.ts';
import { checkSignature, type VaultReader } from './vault-reader.ts';

/** A file up to this size is verified before it is sent. For a larger one, damage can only break off the download. */
const MAX_BUFFERED_BYTES = 16 * 2 ** 20;
const REMEDY = 'Run `ledgerhold verify --all`, and put back what it names from a member or the second vault.';

/** Opens a file of blocks that a signed manifest cites. No other object of the vault can be named. */
export async function openChainDownload(reader: VaultReader, { node, seq, name }: ChainFileQuery): Promise<OpenFile> {
  const { vault } = reader;
  const manifest = await readSealedManifest(vault, HISTORY, node, seq);
  const cited = manifest?.value.records.find(({ key }) => key === getRecordKey(node, name));
  const file = cited && (await readCitedRecord(vault, cited.key, cited.sha256)).value.file;
  if (manifest === undefined || file?.name !== name)
    throw new UsageError(`${node}/${seq} has no such file`, 'Choose one from the chain’s history.');
  if (!['good', null].includes(await checkSignature(reader, manifest)))
    throw new HistoryDamaged(`${manifest.key} is not signed by a trusted key`, REMEDY);
  const key = getChainFileKey(node, name);
  const chunks = verifyChunks(vault.read(key), key, file.sha256);
  return { name, size: file.size, body: file.size > MAX_BUFFERED_BYTES ? chunks : await Array.fromAsync(chunks) };
}

/** Holds back the last chunk until the digest is known, so that a damaged file never arrives whole. */
async function* verifyChunks(chunks: AsyncIterable<Uint8Array>, key: string, sha256: string) {
  const hash = createHash('sha256');
  let held: Uint8Array | undefined;
  for await (const chunk of chunks) {
    if (held !== undefined) yield held;
    hash.update(chunk);
    held = chunk;
  }
  if (hash.digest('hex') !== sha256) throw new HistoryDamaged(`${key} has changed since it was stored`, REMEDY);
  if (held !== undefined) yield held;
}
