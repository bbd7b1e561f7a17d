import { type MessagePort, workerData } from 'node:worker_threads';
import { createKeccak256 } from '../blocks/keccak.ts';
import { loadKeyRecovery } from './recover-key.ts';
import { readSealsOfHeaders, type SealTask } from './seal-queue.ts';
import { createSignerRecovery } from './signer.ts';

// A thread that recovers signers for a `SealQueue`.
const keccak = await createKeccak256();
const tools = { keccak, recoverSigner: createSignerRecovery(keccak, await loadKeyRecovery()) };
const port = workerData as MessagePort;
port.on('message', (task: SealTask) => port.postMessage(readSealsOfHeaders(task, tools)));
