import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { CliContext } from '../../cli/command.ts';
import { committedText } from '../../cli/render/chain/seals.ts';
import { isChainNode } from '../../config/order.ts';
import type { ChainRecord } from '../../core/chain/chain.ts';
import { LedgerholdError } from '../../core/errors.ts';
import { createViolation, type Finding } from '../../core/proof.ts';
import type { Vault } from '../../core/vault.ts';
import { decompressStream } from '../../io/compression/decompress.ts';
import { createKeccak256 } from '../../protocols/ethereum/blocks/keccak.ts';
import {
  type ExpectedRange,
  type VerifiedRange,
  verifyRange,
  verifyRangeFile,
} from '../../protocols/ethereum/export-range.ts';
import type { ChainFileReport } from '../../protocols/ethereum/report.ts';
import type { Consensus } from '../../protocols/ethereum/seals/consensus.ts';
import { OtherGenesis, toSealError } from '../../protocols/ethereum/seals/errors.ts';
import type { SealSpan } from '../../protocols/ethereum/seals/spans.ts';
import { type SealVerification, verifySeals } from '../../protocols/ethereum/seals/verify-seals.ts';
import { openChainFile } from '../../vault/chain/file.ts';
import { verifyRecordAgainstBlocks } from '../../vault/chain/verify-blocks.ts';
import { getChainFileKey } from '../../vault/layout.ts';
import { type LoadedConfig, loadedIfThere } from '../shared/config.ts';
import { consensusFor, consensusKnown, type Genesis } from './genesis.ts';
import { verifyFilesInThreads } from './threads.ts';

/**
 * Verifies every block of a history, and compares it with its record. Files of a folder are verified in several threads. If
 * the chain's genesis is `given`, or in the config, also proves who committed the blocks.
 */
export function deepChain(
  shell: CliContext,
  vault: Vault,
  given: ReadonlyMap<string, Genesis> = new Map(),
): (records: readonly ChainRecord[]) => Promise<Finding[]> {
  // All chains are in one config.
  let config: Promise<LoadedConfig | undefined> | undefined;
  return async (records) => {
    const line = oneLine(records);
    const [first] = line;
    if (first === undefined) return [];
    const { consensus, findings: ofGenesis } = await consensusOf(vault, first, async (blocks) => {
      const genesis = given.get(first.node);
      if (genesis !== undefined) return await consensusFor(genesis, blocks);
      config ??= configOf(shell);
      return await consensusInConfig(await config, first, blocks);
    });
    const check = vault.url.startsWith('file:') ? inThreads : oneByOne;
    const checked = await check(shell, vault, records, consensus);
    const findings = [...ofGenesis, ...checked.flatMap(({ findings: each }) => each)];
    // Seals of blocks that are wrong prove nothing.
    if (consensus === undefined || findings.length > 0) return findings;
    const inLine = new Set(line);
    const seals = checked
      .filter(({ record }) => inLine.has(record))
      .map(({ record, seals: each }) => ({
        record,
        seals: each,
        problems: [],
        moreProblems: 0,
      }));
    const found = sealFindings(first.node, verifySeals<SealReport>(seals, consensus, true));
    // Of the newest files alone, earlier ones can be needed to know the validators.
    return first.start.number === 0 ? found : found.map(leftOut);
  };
}

/** Without the files that the chain has left: others have the same blocks again. */
function oneLine(records: readonly ChainRecord[]): ChainRecord[] {
  const line: ChainRecord[] = [];
  for (const each of records) {
    while ((line.at(-1)?.end.number ?? -1) >= each.start.number) line.pop();
    line.push(each);
  }
  return line;
}

const leftOut = (finding: Finding): Finding =>
  finding.level === 'unknown'
    ? { ...finding, level: 'note', text: `${finding.text}; \`verify --all\` reads those too` }
    : finding;

interface Checked {
  readonly record: ChainRecord;
  readonly findings: readonly Finding[];
  readonly seals: readonly SealSpan[];
}

interface SealReport extends Pick<ChainFileReport, 'problems' | 'moreProblems'>, Pick<Checked, 'record' | 'seals'> {}

const keyOf = ({ node, file }: ChainRecord): string => getChainFileKey(node, file.name);

const expectedOf = ({ start, end }: ChainRecord): ExpectedRange => ({
  start: start.number,
  end: end.number,
  parentHash: start.parentHash,
  endHash: end.hash,
});

/** Who names the vault needs no config, not even a good one. */
const configOf = (shell: CliContext): Promise<LoadedConfig | undefined> =>
  loadedIfThere(shell).catch((error: unknown) => {
    if (!(error instanceof LedgerholdError)) throw error;
    shell.warn(`the validators’ seals are not checked: ${error.message}`);
    return undefined;
  });

interface FromGenesis {
  /** Absent if nobody names the genesis of this chain. */
  readonly consensus?: Consensus;
  /** Why the genesis cannot be used, such as that these blocks are of another chain. */
  readonly findings: readonly Finding[];
}

type Blocks = AsyncIterable<Uint8Array>;

async function consensusInConfig(
  loaded: LoadedConfig | undefined,
  record: ChainRecord,
  blocks: Blocks,
): Promise<Consensus | undefined> {
  const node = loaded?.config.nodes.find(({ name }) => name === record.node);
  if (loaded?.config.network !== record.network || node === undefined || !isChainNode(node)) return undefined;
  return await consensusKnown(loaded, node, blocks);
}

async function consensusOf(
  vault: Vault,
  record: ChainRecord,
  find: (blocks: Blocks) => Promise<Consensus | undefined>,
): Promise<FromGenesis> {
  // The newest files alone do not have block 0.
  const blocks = record.start.number === 0 ? openChainFile(vault, record.node, record.file).blocks : noBlocks();
  try {
    const consensus = await find(blocks);
    return { findings: [], ...(consensus && { consensus }) };
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    const about = keyOf(record);
    const text = `the validators’ seals are not checked: ${error.message}`;
    return {
      findings: [
        error instanceof OtherGenesis
          ? createViolation('BLOCKS_WRONG', about, `${about}: ${error.message}`)
          : { level: 'unknown', code: 'BLOCKS_UNKNOWN', about, text: `${record.node}: ${text}` },
      ],
    };
  }
}

async function* noBlocks(): AsyncGenerator<Uint8Array, void> {}

async function inThreads(
  shell: CliContext,
  vault: Vault,
  records: readonly ChainRecord[],
  consensus: Consensus | undefined,
): Promise<Checked[]> {
  const folder = fileURLToPath(vault.url);
  const files = records.map((record) => join(folder, ...keyOf(record).split('/')));
  const reports = await verifyFilesInThreads(shell, files, { rule: 'auto', ...(consensus && { consensus }) });
  return records.flatMap((record, n) => {
    const report = reports[n];
    if (report === undefined) return [];
    const findings = [
      ...proveCompression(record, report),
      ...asFinding(record, () => verifyRange(report, expectedOf(record), report.bytes)),
    ];
    return [{ record, findings, seals: report.seals ?? [] }];
  });
}

/** A thread finds out by itself how a file is compressed. `oneByOne` opens it as its record says. */
function proveCompression(record: ChainRecord, { compression, problems }: ChainFileReport): Finding[] {
  const said = record.file.compression;
  if (compression === said || problems.length > 0) return [];
  const key = keyOf(record);
  return [createViolation('BLOCKS_WRONG', key, `${key}: its compression is ${compression}, not ${said}`)];
}

async function oneByOne(
  shell: CliContext,
  vault: Vault,
  records: readonly ChainRecord[],
  consensus: Consensus | undefined,
): Promise<Checked[]> {
  const keccak = await createKeccak256();
  const newReader =
    consensus &&
    (await (await import('../../protocols/ethereum/seals/seal-reader.ts')).createSealReaderFactory(keccak, consensus));
  const checked: Checked[] = [];
  for (const record of records) {
    shell.signal.throwIfAborted();
    const reader = newReader?.();
    // As strict as in a folder: a restore's reader does not look behind the compressed data.
    const blocks = decompressStream(vault.read(keyOf(record)), record.file.compression);
    const proven = await verifyRangeFile(blocks, expectedOf(record), keccak, reader?.block).then(
      (value) => () => value,
      (error: unknown) => () => {
        throw error;
      },
    );
    checked.push({ record, findings: asFinding(record, proven), seals: reader?.spans() ?? [] });
    shell.note(`${record.file.name}: blocks verified`);
  }
  return checked;
}

function sealFindings(node: string, { reports, ranges }: SealVerification<SealReport>): Finding[] {
  const problems = reports.flatMap(({ record, problems: found }) =>
    found.flatMap((problem) =>
      asFinding(record, () => {
        throw toSealError(problem);
      }),
    ),
  );
  const told = committedText(ranges).map((text) => ({
    ...({ level: 'note', code: 'BLOCKS_COMMITTED', about: node, text: `${node}: ${text.trim()}` } as const),
  }));
  return [...problems, ...told];
}

/** Compares the blocks with the record. Turns an error of the blocks into a finding, and throws other errors. */
function asFinding(record: ChainRecord, prove: () => VerifiedRange): Finding[] {
  try {
    return verifyRecordAgainstBlocks(record, prove());
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    const key = keyOf(record);
    if (error.kind === 'violation') return [createViolation('BLOCKS_WRONG', key, `${key}: ${error.message}`)];
    if (error.kind === 'unknown') {
      return [{ level: 'unknown', code: 'BLOCKS_UNKNOWN', about: key, text: `${key}: ${error.message}` }];
    }
    throw error;
  }
}
