import {
  type ChainAgreement,
  ChainManifest,
  type ChainRecord,
  type ChainRun,
  getEndBlock,
  HistoryDamaged,
  HistoryMoved,
} from '#core/chain/chain.ts';
import { runBestEffort } from '#core/errors.ts';
import { Seq, toInstant } from '#core/names.ts';
import type { Vault } from '#core/vault.ts';
import { type ChainSource } from '#protocols/ethereum/nodes/chain-source.ts';
import { getChainFileKey, getChainManifestKey } from '../layout/layout.ts';
import { type Document, putSigned } from '../logs/documents.ts';
import { HISTORY, readSealedManifest } from '../logs/manifest-log.ts';
import { type SigningPorts, storeSignerPublicKey } from '../logs/trust.ts';
import { citeGenesisVersions } from './cited-genesis.ts';
import { storeGenesisIfChanged } from './genesis.ts';
import { FIRST_SUMMARIZED_RUN } from './listings.ts';
import { putChainSummary } from './state.ts';

type Records = readonly Document<ChainRecord>[];

/**
 * Seals the run's records as the next manifest after the history that the run agreed on. The records must lead to the
 * agreed end, and their files must exist. Rejects with `HistoryDamaged`, or with `HistoryMoved` if another run took the
 * number first. The genesis is stored before the manifest, so that every copy of the backup has it.
 */
export async function sealNextChainManifest(
  run: ChainRun,
  agreement: Document<ChainAgreement>,
  records: Records,
  ports: SigningPorts,
  source?: ChainSource,
): Promise<Document<ChainManifest>> {
  const { vault, clock, signer } = ports;
  assertRecordsReachAgreedEnd(agreement.value, records);
  await assertFilesExistWithRecordedSize(records, vault);
  const { node, fence, after, base, orphaned } = agreement.value;
  const before = after === 0 ? undefined : await readSealedManifest(vault, HISTORY, node, after);
  const manifest = ChainManifest.parse({
    format: 'ledgerhold/chain-manifest/1',
    ...run,
    fence,
    seq: Seq.parse(after + 1),
    previous: before?.sha256 ?? null,
    sealedAt: toInstant(clock.now()),
    agreement: { key: agreement.key, sha256: agreement.sha256 },
    records: records.map(({ key, sha256 }) => ({ key, sha256 })),
    orphaned: orphaned.map(({ key, sha256 }) => ({ key, sha256 })),
    head: getEndBlock(records.at(-1)?.value) ?? base,
    signer: await storeSignerPublicKey(vault, signer),
  });
  const current = source && (await storeGenesisIfChanged(ports, manifest, source));
  const genesis = await citeGenesisVersions(vault, before?.value, current);
  if (genesis !== undefined) manifest.genesis = genesis;

  await putSigned(vault, signer, getChainManifestKey(node, manifest.seq), manifest);
  const stored = await readSealedManifest(vault, HISTORY, node, manifest.seq);
  if (stored?.value.slot === run.slot && stored.value.fence === fence) {
    // The run is sealed, and readers do without its summary. Whatever was wrong, the next of them reports it.
    if (manifest.seq >= FIRST_SUMMARIZED_RUN) await runBestEffort(() => putChainSummary(vault, signer, node));
    return stored;
  }
  throw new HistoryMoved(
    `manifest ${manifest.seq} of ${node} is from the backup for ${stored?.value.slot ?? 'none'}: another run was faster`,
    'Run the backup again: it continues after that one.',
  );
}

function assertRecordsReachAgreedEnd({ base, evidence }: ChainAgreement, records: Records): void {
  const last = records.at(-1)?.value.end ?? base;
  if (last?.number === evidence.end.number && last.hash === evidence.end.hash) return;
  throw new HistoryDamaged(
    `the records of this run lead to block ${last?.number ?? 'none'}, but the agreed end is block ${evidence.end.number}`,
    'Run again: complete files are kept, and the rest is exported.',
  );
}

async function assertFilesExistWithRecordedSize(records: Records, vault: Vault): Promise<void> {
  for (const { value } of records) {
    const key = getChainFileKey(value.node, value.file.name);
    const stored = await vault.stat(key);
    if (stored?.size === value.file.size) continue;
    const what = stored === undefined ? 'is missing' : `has ${stored.size} bytes, not ${value.file.size}`;
    throw new HistoryDamaged(
      `${key} ${what}`,
      'Find out who else writes to this vault, then run the backup again, without --slot or with another one.',
    );
  }
}
