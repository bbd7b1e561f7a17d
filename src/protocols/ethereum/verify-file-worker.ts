import { type MessagePort, parentPort } from 'node:worker_threads';
import { serializeError, type WorkerMessage } from '#io/threads/worker-pool.ts';
import type { RuleChoice } from './blocks/hash-rules.ts';
import { createKeccak256 } from './blocks/keccak.ts';
import type { InputFile } from './files/parts.ts';
import type { ChainFileReport } from './report.ts';
import type { Consensus } from './seals/consensus.ts';
import type { SpareThreadOptions } from './seals/spare-threads.ts';
import { verifyChainFile } from './verify-file.ts';

/** A task for this worker thread, which verifies block files one after another. */
export interface VerifyFileTask {
  readonly file: string;
  /** Set for a user-supplied file, to also support split files, tar archives and era archives. */
  readonly given?: InputFile;
  /** Also hash the file. */
  readonly hash?: boolean;
  readonly rule: RuleChoice;
  /** Also read the seals, by these rules. */
  readonly consensus?: Consensus;
  readonly sealThreads?: SpareThreadOptions;
}

/** Often enough for a smooth progress bar. */
const PROGRESS_INTERVAL_MS = 200;

async function runVerifyTask(
  { file, given, hash = false, rule, consensus, sealThreads }: VerifyFileTask,
  port: MessagePort,
): Promise<void> {
  const sendMessage = (message: WorkerMessage<readonly ChainFileReport[]>) => port.postMessage(message);
  let read = 0;
  let lastReportAt = performance.now();
  const onRead = (count: number) => {
    read += count;
    if (performance.now() - lastReportAt < PROGRESS_INTERVAL_MS) return;
    lastReportAt = performance.now();
    sendMessage({ progress: read });
  };
  try {
    const keccak = await createKeccak256();
    // Imported lazily, because seal recovery needs a native library.
    const seals =
      consensus &&
      (await (await import('./seals/seal-reader.ts')).createSealReaderFactory(keccak, consensus, sealThreads));
    const options = { rule, keccak, onRead, hash, ...(seals && { seals }) };
    const result =
      given === undefined
        ? [await verifyChainFile(file, options)]
        : await (await import('./files/verify-given-file.ts')).verifyInputFile(given, options);
    sendMessage({ result });
  } catch (error) {
    sendMessage({ failed: serializeError(error) });
  }
}

const port = parentPort;
port?.on('message', (task: VerifyFileTask) => void runVerifyTask(task, port));
