import { createHash } from 'node:crypto';
import { type Input, RLP } from '@ethereumjs/rlp';
import { keccak } from 'hash-wasm';
import secp256k1 from 'secp256k1';
import { createKeccak256 } from '#protocols/ethereum/blocks/keccak.ts';
import { createBlockSplitter } from '#protocols/ethereum/blocks/splitter.ts';
import { createBlockVerifier } from '#protocols/ethereum/blocks/verify-blocks.ts';
import { ChainFileDamaged } from '#protocols/ethereum/errors.ts';
import type { ChainProblem } from '#protocols/ethereum/report.ts';
import { parseConsensus } from '#protocols/ethereum/seals/consensus.ts';
import { createSealReaderFactory } from '#protocols/ethereum/seals/seal-reader.ts';
import type { SealSpan } from '#protocols/ethereum/seals/spans.ts';
import { type CommittedRange, verifySeals } from '#protocols/ethereum/seals/verify-seals.ts';

/** A validator of a test chain whose blocks have real seals, made with generated keys. */
export interface Member {
  readonly key: Uint8Array;
  readonly address: Uint8Array;
  /** `0x` and lower-case digits. */
  readonly name: string;
}

const digest = async (...bytes: Uint8Array[]): Promise<Uint8Array> =>
  Buffer.from(await keccak(Buffer.concat(bytes), 256), 'hex');
const createZeroBytes = (length: number): Uint8Array => new Uint8Array(length);

/** The same members in each run, in the order of their addresses. */
export async function createMembers(count: number): Promise<Member[]> {
  const made = Array.from({ length: count }, async (_, n) => {
    const key = createHash('sha256').update(`member ${n}`).digest();
    const address = (await digest(secp256k1.publicKeyCreate(key, false).subarray(1))).subarray(12);
    return { key, address, name: `0x${Buffer.from(address).toString('hex')}` };
  });
  return (await Promise.all(made)).toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

export type Sealing = 'qbft' | 'ibft' | 'ibft2' | 'clique';

export interface SealedBlock {
  readonly protocol: Sealing;
  /** As the header lists them. */
  readonly validators: readonly Member[];
  readonly proposer?: Member;
  /** Who seals it; all validators if not given. */
  readonly signers?: readonly Member[];
  readonly vote?: { readonly on: Member; readonly add: boolean };
  readonly round?: number;
  /** The round that the seals are for. */
  readonly sealedRound?: number;
}

const ISTANBUL = Buffer.from('63746963616c2062797a616e74696e65206661756c7420746f6c6572616e6365', 'hex');
const EMPTY_ROOT = Buffer.from('56e81f171bcc55a6ff8345e692c0f86e5b48e01b996cadc001622fb5e363b421', 'hex');

function sign(hash: Uint8Array, { key }: Member): Uint8Array {
  const { signature, recid } = secp256k1.ecdsaSign(hash, key);
  return Buffer.concat([signature, Uint8Array.of(recid)]);
}

/** The first block is the genesis: it has validators and no seals. */
export async function buildSealedChain(blocks: readonly SealedBlock[]): Promise<Uint8Array[]> {
  const written: Uint8Array[] = [];
  let parent = createZeroBytes(32);
  for (const [number, block] of blocks.entries()) {
    const { bytes, hash } = await buildSealedBlock(block, number, parent);
    written.push(bytes);
    parent = hash;
  }
  return written;
}

async function buildSealedBlock(block: SealedBlock, number: number, parent: Uint8Array) {
  const { protocol, vote, validators } = block;
  const proposer = block.proposer ?? validators[number % validators.length];
  const inHeader = protocol === 'clique' || protocol === 'ibft';
  const coinbase = number === 0 ? undefined : inHeader ? vote?.on : proposer;
  const ommers = await digest(RLP.encode([]));
  const buildHeader = (extra: Uint8Array): Input[] => [
    parent,
    ommers,
    coinbase?.address ?? createZeroBytes(20),
    createZeroBytes(32),
    EMPTY_ROOT,
    createZeroBytes(32),
    createZeroBytes(256),
    1,
    number,
    8_000_000,
    0,
    1_700_000_000 + number,
    extra,
    protocol === 'clique' ? createZeroBytes(32) : ISTANBUL,
    createZeroBytes(8).fill(inHeader && vote?.add === true ? 255 : 0),
  ];
  const hashHeader = (extra: Uint8Array) => digest(RLP.encode(buildHeader(extra)));
  const { extra, hashed } = await EXTRA[protocol]({ ...block, ...(proposer && { proposer }) }, number, hashHeader);
  return { bytes: RLP.encode([buildHeader(extra), [], []]), hash: await hashHeader(hashed) };
}

type Extra = (
  block: SealedBlock,
  number: number,
  hashHeader: (extra: Uint8Array) => Promise<Uint8Array>,
) => Promise<{ readonly extra: Uint8Array; readonly hashed: Uint8Array }>;

const listValidatorAddresses = ({ validators }: SealedBlock): Uint8Array[] => validators.map(({ address }) => address);

const clique: Extra = async ({ proposer, validators }, number, hashHeader) => {
  const listed = number === 0 ? validators.map(({ address }) => address) : [];
  const unsealed = Buffer.concat([createZeroBytes(32), ...listed]);
  const seal =
    number === 0 || proposer === undefined ? createZeroBytes(65) : sign(await hashHeader(unsealed), proposer);
  const extra = Buffer.concat([unsealed, seal]);
  return { extra, hashed: extra };
};

const ibft: Extra = async (block, number, hashHeader) => {
  const { proposer, signers = block.validators } = block;
  const extra = (seal: Uint8Array, seals: Uint8Array[]) =>
    Buffer.concat([createZeroBytes(32), RLP.encode([listValidatorAddresses(block), seal, seals])]);
  if (number === 0 || proposer === undefined)
    return { extra: extra(createZeroBytes(65), []), hashed: extra(createZeroBytes(65), []) };
  const seal = sign(await digest(await hashHeader(extra(createZeroBytes(0), []))), proposer);
  const hashed = extra(seal, []);
  const committed = await digest(await hashHeader(hashed), Uint8Array.of(2));
  return {
    hashed,
    extra: extra(
      seal,
      signers.map((signer) => sign(committed, signer)),
    ),
  };
};

const createBftExtraBuilder =
  (roundOf: (round: number) => Input, unsealed: readonly Input[], hashedRest: readonly Input[], noVote: Input): Extra =>
  async (block, number, hashHeader) => {
    const { signers = block.validators, vote, round = 0, sealedRound = round } = block;
    const listed = [
      createZeroBytes(32),
      listValidatorAddresses(block),
      vote === undefined ? noVote : [vote.on.address, Uint8Array.of(vote.add ? 255 : 0)],
    ];
    const committed = await hashHeader(RLP.encode([...listed, roundOf(sealedRound), ...unsealed]));
    const seals = number === 0 ? [] : signers.map((signer) => sign(committed, signer));
    const extra = RLP.encode([...listed, roundOf(round), seals]);
    return { extra, hashed: number === 0 ? extra : RLP.encode([...listed, ...hashedRest]) };
  };

const EXTRA: Readonly<Record<Sealing, Extra>> = {
  clique,
  ibft,
  qbft: createBftExtraBuilder((round) => round, [[]], [0, []], []),
  ibft2: createBftExtraBuilder((round) => Uint8Array.of(0, 0, 0, round), [], [], createZeroBytes(0)),
};

const ownKeccak = createKeccak256();

/** Verifies blocks and their seals as `chain verify --genesis` does with one file. */
export async function verifySealedChain(
  bytes: Uint8Array,
  genesis: object,
  trusted = false,
): Promise<{
  readonly problems: readonly ChainProblem[];
  readonly ranges: readonly CommittedRange[];
  readonly spans: readonly SealSpan[];
}> {
  const consensus = parseConsensus(genesis);
  if (consensus === undefined) throw new Error('not a genesis');
  const own = await ownKeccak;
  const seals = (await createSealReaderFactory(own, consensus))();
  const verifier = createBlockVerifier(own, 'auto', seals.readBlock);
  const splitter = createBlockSplitter(verifier.block);
  try {
    splitter.push(bytes);
    splitter.end();
  } catch (error) {
    if (!(error instanceof ChainFileDamaged)) throw error;
    verifier.problem(error);
  }
  const report = { ...verifier.report(), file: 'chain.rlp', compression: 'none', bytes: bytes.length } as const;
  const { reports, ranges } = verifySeals([{ ...report, seals: seals.getSpans() }], consensus, trusted);
  return { ranges, spans: seals.getSpans(), problems: reports.flatMap(({ problems }) => problems) };
}
