import { type MessagePort, parentPort } from 'node:worker_threads';
import { failureOf, type WorkerMessage } from '../../io/worker-pool.ts';
import type { RuleChoice } from './blocks/hash-rules.ts';
import { keccak256 } from './blocks/keccak.ts';
import type { GivenFile } from './files/parts.ts';
import type { ChainFileReport } from './report.ts';
import type { Consensus } from './seals/consensus.ts';
import { verifyChainFile } from './verify-file.ts';

/** The module of a thread that verifies files of blocks, one after another. */
export interface VerifyFileTask {
  readonly file: string;
  /** The file as a person has it. With it, its pieces, archives of files and blocks are read too. */
  readonly given?: GivenFile;
  /** Also hash the file. Only with `given`. */
  readonly hash?: boolean;
  readonly rule: RuleChoice;
  /** Also read the seals, by these rules. */
  readonly consensus?: Consensus;
}

/** Often enough for a smooth progress bar. */
const TELL_EVERY_MS = 200;

async function work({ file, given, hash = false, rule, consensus }: VerifyFileTask, port: MessagePort): Promise<void> {
  const say = (message: WorkerMessage<readonly ChainFileReport[]>) => port.postMessage(message);
  let [read, told] = [0, performance.now()];
  const onRead = (count: number) => {
    read += count;
    if (performance.now() - told < TELL_EVERY_MS) return;
    told = performance.now();
    say({ progress: read });
  };
  try {
    const keccak = await keccak256();
    // Loaded only if needed: it has a native library.
    const seals = consensus && (await (await import('./seals/seal-reader.ts')).sealReaders(keccak, consensus));
    const options = { rule, keccak, onRead, ...(seals && { seals }) };
    const result =
      given === undefined
        ? [await verifyChainFile(file, options)]
        : await (await import('./files/verify-given-file.ts')).verifyGivenFile(given, { ...options, hash });
    say({ result });
  } catch (error) {
    say({ failed: failureOf(error) });
  }
}

const port = parentPort;
port?.on('message', (task: VerifyFileTask) => void work(task, port));
